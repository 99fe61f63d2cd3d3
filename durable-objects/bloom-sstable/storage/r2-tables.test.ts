import { it, onTestFinished, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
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

it("logs an outage by name and only once, but not a read beyond the end", async ({ expect }) => {
  vi.useFakeTimers();
  const warn = spyOnLog("warn");
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  const failingWith = (message: string) => {
    const fail = () => Promise.reject(new Error(message));
    return r2Tables(Object({ put: fail, get: fail }), "");
  };
  await failingWith("get: bad range (10039)").read("a", 9, 1);
  const down = failingWith("internal error (10001)");
  await expect(down.read("a", 0, 1)).rejects.toThrow("10001");
  await expect(down.write("a", new Uint8Array())).rejects.toThrow("10001");
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/R2.*SSTABLES.*10001/)]]);
});
