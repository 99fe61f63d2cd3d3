import { describe, it } from "vitest";
import { randomStream } from "../protocol/random.ts";
import { normal } from "../test/synthetic-run.ts";
import { estimateFromRepeats, percentileMs } from "./interval.ts";

describe("estimates across repeats", () => {
  it.for([2, 3, 12, 20])(
    "have intervals that contain the true value in 95 of 100 cases, with %i repeats",
    (repeats, { expect }) => {
      const random = randomStream(7);
      const hits = Array.from({ length: 4_000 }).filter(() => {
        const values = Array.from({ length: repeats }, () => Math.exp(0.2 * normal(random)));
        const { low, high } = estimateFromRepeats(values);
        return low <= 1 && high >= 1;
      });
      expect(Math.abs(hits.length / 4_000 - 0.95)).toBeLessThan(0.01);
    },
  );

  it("assume a typical deviation for a single repeat", ({ expect }) => {
    const { low, value, high } = estimateFromRepeats([10]);
    expect([low, value, high].map(Math.round)).toEqual([8, 10, 12]);
  });

  it("pool the repeats for a percentile if each has too few slower requests", ({ expect }) => {
    const repeats = [1, 2].map((from) => ({
      durationsUs: Float64Array.from({ length: 500 }, (_, place) => (from + place * 2) * 1_000),
    }));
    expect(percentileMs(repeats, 0.99)?.value).toBe(990);
    expect(percentileMs(repeats, 0.95)?.value).toBeCloseTo(949.5, 1);
    expect(percentileMs(repeats.slice(0, 1), 0.99)).toBeNull();
  });
});
