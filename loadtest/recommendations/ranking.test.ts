import * as fc from "fast-check";
import { describe, it } from "vitest";
import { PATTERNS } from "../../shared/patterns.ts";
import type { BetterDirection, Estimate } from "../statistics/interval.ts";
import { type Candidate, rank } from "./ranking.ts";

const estimate: fc.Arbitrary<Estimate> = fc
  .tuple(fc.nat({ max: 100 }), fc.nat({ max: 10 }), fc.nat({ max: 10 }))
  .map(([value, below, above]) => ({ value, low: value - below, high: value + above }));

const candidates: fc.Arbitrary<readonly Candidate[]> = fc
  .array(estimate, { minLength: 1, maxLength: PATTERNS.length })
  .map((estimates) =>
    PATTERNS.flatMap(({ id }, place) => {
      const one = estimates[place];
      return one === undefined ? [] : [{ pattern: id, estimate: one }];
    }),
  );

const better = fc.constantFrom<BetterDirection>("higher", "lower");

const computeRanks = (list: readonly Candidate[], by: BetterDirection) =>
  new Map(rank(list, by).map((one) => [one.pattern, one.rank]));

describe("ranking", () => {
  it("does not depend on the order of the candidates", async ({ expect }) => {
    await fc.assert(
      fc.property(candidates, better, (list, by) => {
        expect(rank(list.toReversed(), by)).toEqual(rank(list, by));
      }),
    );
  });

  it("swaps two ranks if their measurements are swapped", async ({ expect }) => {
    await fc.assert(
      fc.property(candidates, better, fc.nat(), fc.nat(), (list, by, first, second) => {
        const [a, b] = [list[first % list.length], list[second % list.length]];
        if (!a || !b) return;
        const other = new Map([
          [a.pattern, b.estimate],
          [b.pattern, a.estimate],
        ]);
        const flipped = list.map((one) => ({
          ...one,
          estimate: other.get(one.pattern) ?? one.estimate,
        }));
        expect(computeRanks(flipped, by).get(a.pattern)).toBe(
          computeRanks(list, by).get(b.pattern),
        );
        expect(computeRanks(flipped, by).get(b.pattern)).toBe(
          computeRanks(list, by).get(a.pattern),
        );
      }),
    );
  });

  it("gives the first rank to the best candidate and to all that overlap with it", async ({
    expect,
  }) => {
    await fc.assert(
      fc.property(candidates, (list) => {
        const leastHigh = Math.min(...list.map((one) => one.estimate.high));
        for (const one of rank(list, "lower")) {
          expect(one.rank === 1).toBe(one.estimate.low <= leastHigh);
        }
      }),
    );
  });

  it("never ranks a candidate above one that is significantly better", async ({ expect }) => {
    await fc.assert(
      fc.property(candidates, (list) => {
        const ranked = rank(list, "higher");
        for (const a of ranked) {
          for (const b of ranked) {
            if (a.estimate.low > b.estimate.high) expect(a.rank).toBeLessThan(b.rank);
          }
        }
      }),
    );
  });
});
