import { describe, it } from "vitest";
import { randomStream } from "../protocol/random.ts";
import { normal, syntheticRun } from "../test/synthetic-run.ts";
import { type LoadNumbers, loadNumbers, repeatsOf } from "./load-numbers.ts";
import { learnRepeats, MEAN, percentile } from "./repeats.ts";

const response = loadNumbers(syntheticRun({ plannedMs: 10 })).filter(
  ({ load }) => load.kind === "response",
);
const RESTLESS = "leaderboard";

/** Ten patterns with three repeats each, whose true mean is 1 ms. One of them is ten times as restless. */
function drawn(random: () => number): LoadNumbers[] {
  return response.map((one) => {
    const deviation = one.session.pattern === RESTLESS ? 0.3 : 0.03;
    return { ...one, meanMs: Math.exp(deviation * normal(random)) };
  });
}

describe("numbers over repeats", () => {
  it("have intervals that contain the truth in 95 of 100 cases", ({ expect }) => {
    const random = randomStream(7);
    const seen = { calm: { hits: 0, widths: 0 }, restless: { hits: 0, widths: 0 } };
    const rounds = 400;
    for (let round = 0; round < rounds; round += 1) {
      const groups = repeatsOf(drawn(random));
      const { estimate } = learnRepeats(groups);
      for (const { repeats } of groups) {
        const mean = estimate(repeats, MEAN);
        const of = seen[repeats[0]?.session.pattern === RESTLESS ? "restless" : "calm"];
        of.hits += Number(mean !== null && mean.low <= 1 && mean.high >= 1);
        of.widths += Math.log((mean?.high ?? 1) / (mean?.low ?? 1));
      }
    }
    const calm = rounds * 9;
    expect(seen.calm.hits / calm).toBeGreaterThan(0.95);
    expect(seen.restless.hits / rounds).toBeGreaterThan(0.9);
    // The restless pattern does not widen the intervals of the others.
    expect(seen.calm.widths / calm).toBeLessThan(0.12);
  });

  it("take the deviation of the pattern's other loads where one was measured once", ({
    expect,
  }) => {
    const [first, second, third] = response.filter(({ session }) => session.pattern === RESTLESS);
    if (!first || !second || !third) throw new Error("three repeats");
    const heavy = { ...first, load: { ...first.load, tier: "heavy" as const }, meanMs: 10 };
    const light = [first, { ...second, meanMs: first.meanMs * 2 }];
    const { estimate } = learnRepeats(repeatsOf([...light, heavy]));
    const [low, high] = [estimate([heavy], MEAN)?.low, estimate([heavy], MEAN)?.high];
    expect(low).toBeLessThan(5);
    expect(high).toBeGreaterThan(20);
  });

  it("take a percentile from all repeats if each has too few slower requests", ({ expect }) => {
    const [one] = response;
    if (!one) throw new Error("a load");
    const few = (from: number) => ({
      ...one,
      requests: 500,
      durationsUs: Float64Array.from({ length: 500 }, (_, place) => (from + place * 2) * 1_000),
    });
    const repeats = [few(1), few(2)];
    const { estimate } = learnRepeats(repeatsOf(repeats));
    expect(estimate(repeats, percentile(0.99))?.value).toBe(990);
    expect(estimate(repeats, percentile(0.95))?.value).toBeCloseTo(949.5, 1);
    expect(estimate(repeats.slice(0, 1), percentile(0.99))).toBeNull();
  });
});
