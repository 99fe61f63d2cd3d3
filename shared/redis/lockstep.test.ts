import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { inLockstep } from "./lockstep.ts";
import type { RedisPort, Script } from "./port.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Calls databases that respond after these times, and returns when each call has settled. */
async function settleTimes(delaysMs: readonly number[]): Promise<number[]> {
  const startMs = Date.now();
  const connect = inLockstep((delayMs) => {
    const script = () => new Promise((resolve) => setTimeout(resolve, Number(delayMs)));
    return { script } as unknown as RedisPort;
  }, Date.now);
  const times = delaysMs.map(async (delayMs) => {
    await connect(`${delayMs}`).script({} as Script, [], []);
    return Date.now() - startMs;
  });
  await vi.runAllTimersAsync();
  return await Promise.all(times);
}

it("holds replies until the last one has arrived", async () => {
  expect(await settleTimes([10, 30, 20])).toEqual([30, 30, 30]);
});

it("does not wait long for a database that hangs", async () => {
  expect(await settleTimes([10, 20, 5_000])).toEqual([260, 260, 5_000]);
  expect(await settleTimes([400, 700, 5_000])).toEqual([800, 800, 5_000]);
});
