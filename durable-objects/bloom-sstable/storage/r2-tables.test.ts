import { it, onTestFinished, vi } from "vitest";
import { r2Tables } from "./r2-tables.ts";

it("times out every hanging R2 call, and a hanging body", async ({ expect }) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const never = () => new Promise(() => {});
  const silent = r2Tables(Object({ put: never, get: never, delete: never, list: never }), "");
  const stalling = r2Tables(Object({ get: async () => ({ arrayBuffer: never }) }), "");
  const calls = [
    silent.write("a", new Uint8Array()),
    silent.read("a", 0, 1),
    silent.remove(["a"]),
    silent.list(),
    stalling.read("a", 0, 1),
  ];
  const ended: string[] = [];
  for (const call of calls) call.catch(({ name }: Error) => ended.push(name));
  await vi.advanceTimersByTimeAsync(60_000);
  expect(ended).toEqual(calls.map(() => "TimeoutError"));
});
