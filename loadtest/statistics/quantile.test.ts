import * as fc from "fast-check";
import { describe, it } from "vitest";
import { ascending, hasEnoughSamples, mean, median, quantile } from "./quantile.ts";

const values = fc.array(fc.integer({ min: 0, max: 1_000 }), { minLength: 1, maxLength: 200 });

/** A literal implementation of the definition: the smallest value that at least `p` of all values do not exceed. */
function bruteForce(list: readonly number[], p: number): number {
  const candidates = list.filter(
    (value) => list.filter((other) => other <= value).length >= p * list.length - 1e-9,
  );
  return Math.min(...candidates);
}

describe("quantile", () => {
  it("matches a literal implementation of the definition on random values", async ({ expect }) => {
    await fc.assert(
      fc.property(values, fc.constantFrom(0.5, 0.9, 0.95, 0.99, 0.999, 1), (list, p) => {
        expect(quantile(ascending(list), p)).toBe(bruteForce(list, p));
      }),
    );
  });

  it("sorts numerically", ({ expect }) => {
    expect([...ascending([10, 9, 100])]).toEqual([9, 10, 100]);
  });

  it("rejects an empty list", ({ expect }) => {
    expect(() => quantile([], 0.5)).toThrow(RangeError);
    expect(() => mean([])).toThrow(RangeError);
    expect(() => median([])).toThrow(RangeError);
  });

  it("is shown only with at least ten values above it", ({ expect }) => {
    expect(hasEnoughSamples(1_000, 0.99)).toBe(true);
    expect(hasEnoughSamples(999, 0.99)).toBe(false);
    expect(hasEnoughSamples(10_000, 0.999)).toBe(true);
    expect(hasEnoughSamples(9_999, 0.999)).toBe(false);
    expect(hasEnoughSamples(20, 0.5)).toBe(true);
    expect(hasEnoughSamples(19, 0.5)).toBe(false);
  });

  it("uses the middle value, or the mean of the two middle values, as the median", ({ expect }) => {
    expect(median([3, 1, 2])).toBe(2);
    expect(median([4, 1, 3, 2])).toBe(2.5);
  });
});
