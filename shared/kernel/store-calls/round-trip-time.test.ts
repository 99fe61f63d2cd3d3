import { describe, it } from "vitest";
import { roundTripEstimator } from "./round-trip-time.ts";

function timeoutAfter(...samples: readonly number[]): number {
  const estimator = roundTripEstimator();
  for (const sample of samples) estimator.observe(sample);
  return estimator.timeoutMs();
}

const steady = (ms: number) => Array<number>(50).fill(ms);

describe("the timeout for a store", () => {
  it("is generous before the first response", ({ expect }) => {
    expect([timeoutAfter(), roundTripEstimator().smoothedMs()]).toEqual([1_200, null]);
  });

  it("leaves room for a new connection, however steady the round trips are", ({ expect }) => {
    expect([2, 150, 350].map((ms) => timeoutAfter(...steady(ms)))).toEqual([6, 450, 1_050]);
  });

  it("forgets a slow first response", ({ expect }) => {
    expect(timeoutAfter(800, 2)).toBe(6);
  });

  it("covers a slower store after one response, and shrinks again", ({ expect }) => {
    expect(timeoutAfter(...steady(2), 600)).toBe(675);
    expect(timeoutAfter(...steady(2), 600, ...steady(2))).toBeLessThan(10);
  });

  it("is bounded, and ignores a clock that was set back", ({ expect }) => {
    expect([timeoutAfter(60_000), timeoutAfter(10, 10, -5_000)]).toEqual([3_000, 30]);
  });
});
