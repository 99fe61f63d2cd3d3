import { describe, it } from "vitest";
import { buildGuide } from "../recommendations/guide.ts";
import { scenarioTables } from "../recommendations/scenario-tables.ts";
import type { HotKeyResult } from "../scenarios/hot-key/results.ts";
import { computeResults } from "../statistics/results.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { syntheticScenarios, withNarrowInterval } from "../test/synthetic-scenarios.ts";
import { keyValueChart } from "./charts/scenario-charts.ts";

const loads = computeResults(
  syntheticRun({ patterns: ["coordinator-ring", "bloom-sstable"], plannedMs: 50 }),
);
const STORE_VARIANTS: readonly Partial<HotKeyResult>[] = [
  { isSpread: true, perSecond: withNarrowInterval(9) },
  { method: "increment", perSecond: withNarrowInterval(400) },
  { method: "increment", isSpread: true, perSecond: withNarrowInterval(300) },
];
const hotKey = syntheticScenarios(loads).hotKey.map((one) =>
  one.pattern === "bloom-sstable"
    ? { ...one, variants: STORE_VARIANTS.map((variant) => ({ ...one, ...variant })) }
    : one,
);
const results = { ...loads, scenarios: { outage: [], distance: [], hotKey } };

describe("the report on the hot key", () => {
  it("recommends increment, and charts it beside update", ({ expect }) => {
    const advice = buildGuide(results).jobs.find(({ id }) => id === "counters");
    expect(advice?.reason).toContain("kv.store().increment");
    expect(keyValueChart(results)?.alternative).toContain(
      "bloom-sstable: 9.0–19/s; … with increment: 300–400/s.",
    );
  });

  it("does not say that increments conflict", ({ expect }) => {
    expect(JSON.stringify(scenarioTables(results))).not.toMatch(/conflict/i);
  });

  it("has a table for each way of placing the callers", ({ expect }) => {
    const rates = scenarioTables(results).map(({ rows }) =>
      rows.map(([name, rate = ""]) => `${name} ${Number.parseFloat(rate)}`),
    );
    expect(rates).toEqual([
      ["coordinator-ring 20", "bloom-sstable 19", "bloom-sstable (increment) 400"],
      ["bloom-sstable 9", "bloom-sstable (increment) 300"],
    ]);
  });
});
