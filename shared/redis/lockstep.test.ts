import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { deadlineAfter } from "../kernel/deadline.ts";
import { sleep } from "../kernel/time.ts";
import { inLockstep, pausingTogether } from "./lockstep.ts";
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

it.for([
  ["together, and never early", 8, 10_000, [40, 40, 80]],
  ["later after more requests", 24, 10_000, [640, 640, 640]],
  ["in time for another attempt", 24, 400, [200, 200, 200]],
] as const)("ends pauses %s", async ([, requests, deadlineMs, expected]) => {
  const [clock, startMs] = [Date.now, Date.now()];
  const own = { clock, sleep, random: () => 0.5, deadline: deadlineAfter(clock, deadlineMs) };
  const attempts = pausingTogether(own, () => requests);
  const times = [3, 25, 50].map((ms) => attempts.sleep(ms).then(() => clock() - startMs));
  await vi.runAllTimersAsync();
  expect(await Promise.all(times)).toEqual(expected);
});
