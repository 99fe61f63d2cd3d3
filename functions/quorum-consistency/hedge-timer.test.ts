import { describe, it, onTestFinished, vi } from "vitest";
import { hedgeAfter } from "./hedge-timer.ts";

describe("the hedges of one tick", () => {
  it("fire together at the latest time, except cancelled ones", async ({ expect }) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const fired: number[] = [];
    const [first] = [10, 20, 30].map((ms) => hedgeAfter(ms, () => fired.push(ms)));
    await vi.advanceTimersByTimeAsync(29);
    expect([fired, vi.getTimerCount()]).toEqual([[], 1]);
    first?.cancel();
    await vi.advanceTimersByTimeAsync(1);
    expect(fired).toEqual([20, 30]);

    const lone = hedgeAfter(10, () => fired.push(10));
    await vi.advanceTimersByTimeAsync(1);
    lone.cancel();
    expect(vi.getTimerCount()).toBe(0);
  });
});
