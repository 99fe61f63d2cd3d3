import { join } from "node:path";
import { describe, it } from "vitest";
import { SUSTAINED_MS } from "../protocol/tiers.ts";
import { statements } from "../recommendations/conclusion-texts.ts";
import { buildGuide } from "../recommendations/guide.ts";
import { readRun } from "../run-file/store.ts";
import { computeResults, type Results } from "../statistics/results.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { buildCharts } from "./charts/charts.ts";
import { resultsPageBlocks } from "./results-page.ts";
import { numbersSections } from "./sections/numbers.ts";
import { pairsDetails } from "./sections/pairs.ts";
import { summaryFiles } from "./summary-files.ts";
import { guideText } from "./terminal-summary.ts";

const [A, B, C] = ["bloom-sstable", "distributed-lock", "leaderboard"] as const;
const older = computeResults(
  syntheticRun({ patterns: [A, B, C], tiers: ["light", "medium", "heavy"], plannedMs: 200 }),
);
const within = (value: number, factor: number) => ({
  value,
  low: value / factor,
  high: value * factor,
});

const longLoads = older.run.sessions.map((session) => ({
  ...session,
  loads: session.loads.map((load) => ({ ...load, plannedMs: SUSTAINED_MS })),
}));

/** The machine is half as fast after the light tier, and C sustains no rate. */
const results: Results = {
  ...older,
  run: { ...older.run, sessions: longLoads },
  isDeployment: true,
  ratios: [
    { pattern: A, other: B, ratio: within(0.8, 1.02) },
    { pattern: C, other: A, ratio: within(1.3, 1.04) },
    { pattern: B, other: C, ratio: within(0.96, 1.09) },
  ],
  patterns: older.patterns.map((one) => ({
    ...one,
    response: one.response.map((tier, index) => {
      const drift = index === 0 ? 1 : 2;
      return {
        ...tier,
        drift,
        workerMib: 200,
        meanMs: within(2 * drift, 1.5),
        perSecond: within(500 / drift, 1.5),
      };
    }),
    slowdown: within(1.02, 1.03),
    sustained: one.pattern.id === C ? null : { perSecond: 321, seconds: 3, limitMs: 20 },
  })),
};
const guide = buildGuide(results);
const example = computeResults(
  readRun(join(import.meta.dirname, "../results/example/run.json.gz")),
);
const { scenarios } = example;
const page = Object.values(resultsPageBlocks({ ...results, scenarios }))
  .join()
  .replaceAll("&nbsp;", " ");

describe("a run with paired rounds, a reference workload and sustained rates", () => {
  it("says which pairs differ, and how precisely", ({ expect }) => {
    expect(pairsDetails(guide)?.markup).toMatch(
      /2 of the 3 pairs .* ±4% at the median and ±9% at worst/,
    );
    expect(buildCharts(results, guide.conclusions)[1]?.note).toContain(
      "compares patterns round by round",
    );
    expect(pairsDetails(guide)?.markup).toMatch(
      /"Faster than">distributed-lock \(1.25×\), leaderboard \(1.30×\)<.*"Tied with">leaderboard</,
    );
  });

  it("compares the tiers without the machine's drift", ({ expect }) => {
    const charts = buildCharts(results, guide.conclusions);
    const chart = (id: string) => charts.find((one) => one.id === id);
    expect(chart("3-throughput-by-load")?.alternative).toContain("500 → 500 → 500/s");
    expect(chart("7-response-time-by-load")?.alternative).toContain("2.0 → 2.0 → 2.0 ms");
    expect(chart("7-response-time-by-load")?.note).toContain("corrected for the machine's drift");
    expect(page).toContain("| 2.0 → 2.0 → 2.0 |");
    expect(numbersSections(guide)[0]?.markup).toMatch(/1.00 → 2.00 → 2.00<.*?"Slowdown">1.02</);
    expect(statements(guide.conclusions).at(-1)?.text).toContain("counts from about 10%");
  });

  it("gives the sustained rate, and never the peak throughput in its place", ({ expect }) => {
    const text = guideText(guide);
    expect(text).toMatch(/^one worker at a time .* 321\/s +\$/m);
    expect(text).toMatch(/^rankings .* ms +– +\$/m);
    expect(text.replaceAll("\n", " ")).toContain("P99 under 50 ms held for 3 seconds");
    expect(numbersSections(guide)[1]?.markup).toMatch(/"Sustained">321\/s<.*?"P99, ms">20</);
    expect(guide.watch.map(({ alarm }) => alarm).slice(2)).toEqual([
      "above 321/s for 5 minutes: the sustained rate",
      "above 40 ms for 5 minutes: twice this run's value",
    ]);
  });

  it("adds the new figures to the summary files", ({ expect }) => {
    const files = summaryFiles(guide);
    const { patterns, ratios } = JSON.parse(files.get("summary.json") ?? "");
    expect(patterns[0]).toMatchObject({ sustainedPerSecond: 321, slowdown: { value: 1.02 } });
    expect(ratios[0]).toEqual({
      pattern: A,
      other: B,
      ratio: { value: 0.8, low: 0.7843, high: 0.816 },
    });
    expect(files.get("summary.csv")).toMatch(
      /,generator,sustained_per_second,slowdown,drift,.*\r\n.*,321,1.02,2,/,
    );
  });
});

describe("a run without them", () => {
  it("shows the peak throughput, and claims no correction", ({ expect }) => {
    const text = guideText(buildGuide(older));
    expect(text).toContain("Peak throughput:");
    expect(text).not.toMatch(/sustained|corrected|round by round|capacity/i);
  });
});

describe("an interval is called assumed", () => {
  it.for([1, 3])("only if it lacks repeats, in a run with %i", (repeats, { expect }) => {
    const light = computeResults(syntheticRun({ patterns: [A, B], repeats, plannedMs: 50 }));
    const advice = buildGuide(light);
    const texts = [
      ...buildCharts(light, advice.conclusions)
        .slice(0, 2)
        .map(({ note }) => note),
      pairsDetails(advice)?.markup,
      numbersSections(advice)[1]?.markup,
      statements(advice.conclusions)[0]?.text,
      summaryFiles(advice).get("summary.json"),
    ];
    expect(texts.map((text) => text?.includes("assumed"))).toEqual(texts.map(() => repeats === 1));
  });

  it("at the peak and at a distance, however many repeats the run has", ({ expect }) => {
    expect(example.ratios[0]?.ratio).not.toHaveProperty("isAssumed");
    expect(example.peakRatios[0]?.ratio.isAssumed).toBe(true);
    expect(example.patterns[0]?.capacity?.perSecond?.isAssumed).toBe(true);
    expect(scenarios.distance[0]?.far.meanMs.isAssumed).toBe(true);
  });
});
