import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { RetryPause } from "../../../shared/client/call/call.ts";
import { retryTogether } from "./retry-together.ts";

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

/** Resolves with the time at which the pause ends. */
const endOf = (pause: RetryPause, options: Partial<Parameters<RetryPause>[0]> = {}) =>
  pause({ pauseMs: 1_000, spareMs: 5_000, signal: undefined, ...options }).then(() => Date.now());

async function runAll(ends: readonly Promise<number>[]): Promise<number[]> {
  await vi.runAllTimersAsync();
  return await Promise.all(ends);
}

it("retries the calls of one tick together, and none before its own pause is over", async () => {
  const [first, second] = [retryTogether(), retryTogether()];
  const firstEnd = endOf(first);
  await vi.advanceTimersByTimeAsync(30);
  expect(await runAll([firstEnd, endOf(second)])).toEqual([1_030, 1_030]);
});

it("shares no timer between ticks, which may belong to different requests", async () => {
  const firstEnd = endOf(retryTogether());
  await vi.advanceTimersByTimeAsync(30);
  expect(await runAll([firstEnd, endOf(retryTogether())])).toEqual([1_000, 1_030]);
});

it("does not hold back a call that has little time, or a much shorter pause", async () => {
  const calls = [{}, { pauseMs: 900, spareMs: 100 }, { pauseMs: 10_000 }];
  const ends = calls.map((options) => endOf(retryTogether(), options));
  expect(await runAll(ends)).toEqual([1_000, 900, 10_000]);
});

it("ends only the aborted pauses, and leaves no timer for them", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const calls = [{ signal }, {}, { signal, pauseMs: 10_000 }];
  const ends = calls.map((options) => endOf(retryTogether(), options));
  await vi.advanceTimersByTimeAsync(30);
  controller.abort();
  expect(vi.getTimerCount()).toBe(1);
  expect(await runAll(ends)).toEqual([30, 1_000, 30]);
});
