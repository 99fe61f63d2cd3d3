import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { after } from "../time.ts";
import { requestFinder } from "./current-request.ts";
import { sharedTimers } from "./shared-timers.ts";

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

function timersIn(span: object) {
  const runtime = { tracing: { getActiveSpan: () => span } };
  return sharedTimers(
    requestFinder(() => runtime),
    Date.now,
    after,
  );
}

/** Starts a loop of three 1 s pauses in each span, 300 ms apart. Returns the times at which the pauses end. */
async function runLoops(spans: readonly object[]): Promise<number[][]> {
  const loops: number[][] = [];
  for (const span of spans) {
    const [startTimer, ends] = [timersIn(span), [] as number[]];
    const next = (): unknown => startTimer(1_000, () => ends.push(Date.now()) < 3 && next());
    next();
    loops.push(ends);
    await vi.advanceTimersByTimeAsync(300);
  }
  await vi.runAllTimersAsync();
  return loops;
}

it("brings a request's loops into step, and shortens no pause by more than half", async () => {
  expect(await runLoops(Array(3).fill({}))).toEqual([
    [1_000, 1_600, 2_600],
    [1_000, 1_600, 2_600],
    [1_600, 2_600, 3_600],
  ]);
});

it("shares no timer between requests", async () => {
  expect(await runLoops([{}, {}])).toEqual([
    [1_000, 2_000, 3_000],
    [1_300, 2_300, 3_300],
  ]);
});

it("does not fire a canceled timer with the others", async () => {
  const [startTimer, work] = [timersIn({}), vi.fn()];
  startTimer(1_000, work).cancel();
  const later = startTimer(1_000, work);
  startTimer(1_000, work);
  await vi.advanceTimersByTimeAsync(1);
  later.cancel();
  await vi.runAllTimersAsync();
  expect(work).toHaveBeenCalledOnce();
});
