import { describe, it } from "vitest";
import { buildReport } from "../report/page.ts";
import { computeResults, type PatternResult, type Results } from "../statistics/results.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { statements } from "./conclusion-texts.ts";
import { drawConclusions } from "./conclusions.ts";

const three = computeResults(
  syntheticRun({ patterns: ["rate-limiting", "session-store", "leaderboard"], plannedMs: 50 }),
);

const changed = (
  change: (result: PatternResult, index: number) => Partial<PatternResult>,
): Results => ({
  ...three,
  patterns: three.patterns.map((one, index) => ({ ...one, ...change(one, index) })),
});

/** Gives each pattern one mean time for each tier, with an interval of ±0.2 ms. */
const withMeans = (...means: readonly (readonly number[])[]): Results =>
  changed(({ response: [light] }, index) => ({
    response: (means[index] ?? []).flatMap((value) =>
      light ? { ...light, meanMs: { value, low: value - 0.2, high: value + 0.2 } } : [],
    ),
  }));

const output = (results: Results, label: string) =>
  statements(drawConclusions(results)).find((one) => one.label.startsWith(label))?.text;

describe("what a run shows", () => {
  it("has a winner only if it beats every other pattern", ({ expect }) => {
    expect(output(withMeans([2], [1], [3]), "Fastest")).toBe("session-store (1.0 ms).");
    expect(output(withMeans([1.2], [1.1], [3]), "Fastest")).toBe(
      "a tie between rate-limiting and session-store (1.1 ms to 1.2 ms).",
    );
    expect(output(withMeans([1.2], [1.1], [1.3]), "Fastest")).toMatch(/^no clear difference/);
  });

  it("counts a pattern that misses the limit with one caller as saturating first", ({ expect }) => {
    const results = changed(({ capacity }, at) =>
      at === 0 ? { capacity: capacity && { ...capacity, perSecond: null } } : {},
    );
    expect(output(results, "Saturates")).toBe("rate-limiting (0/s).");
  });

  it("has a degradation only beyond what drift can cause", ({ expect }) => {
    expect(output(withMeans([1, 1.6], [1, 1], [1, 1]), "Degradation")).toMatch(
      /^no pattern clearly/,
    );
    expect(output(withMeans([1, 1], [1, 2.5], [1, 1]), "Degradation")).toMatch(
      /^session-store .* 2.5 times/,
    );
    expect(output(withMeans([1], [1], [1]), "Degradation")).toBeUndefined();
  });

  it("has a bottleneck only if most patterns share it", ({ expect }) => {
    const common = (...causes: (string | null)[]) =>
      drawConclusions(
        changed(({ capacity }, at) => ({
          capacity: capacity && { ...capacity, bottleneck: causes[at] ?? null },
        })),
      ).bottleneck;
    expect(common("a", "b", "a")).toBe("a");
    expect(common("a", null, null)).toBeNull();
    expect(common("a", "b", null)).toBeNull();
  });

  it("is nothing if the run is untrustworthy", ({ expect }) => {
    const clear = withMeans([1, 9], [2, 2], [3, 3]);
    const conclusions = drawConclusions({
      ...clear,
      trust: { ...clear.trust, isTrustworthy: false, hasRanking: false },
    });
    expect(conclusions.standing("mean").best).toHaveLength(3);
    expect(conclusions).toMatchObject({ degradations: [], bottleneck: null });
    expect(statements(conclusions)).toEqual([]);
  });

  it("is the same in the report and in the summary", ({ expect }) => {
    const run = syntheticRun({ tiers: ["light", "medium", "heavy"], plannedMs: 50 });
    const results = computeResults(run);
    const { html, summaries } = buildReport(run, null);
    const shown = statements(drawConclusions(results));
    expect(shown).toHaveLength(4);
    for (const page of [html, summaries.get("summary.md")])
      for (const { text } of shown) expect(page).toContain(text);
  });
});
