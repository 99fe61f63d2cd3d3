import { readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "vitest";
import { dollarsPerMillion } from "../../local/cli/costs/docs-table.ts";
import { readRecordedCounts } from "../../local/cli/costs/recorded-counts.ts";
import { ASSUMPTIONS } from "../../local/cli/costs/usage.ts";
import { ROOT } from "../../local/command-support/install-location.ts";
import { replaceBlocks } from "../../shared/testing/program-edits.ts";
import { readRun } from "../run-file/store.ts";
import { computeResults } from "../statistics/results.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { keyValueChart } from "./charts/scenario-charts.ts";
import { labPageBlocks, resultsPageBlocks } from "./results-page.ts";

const example = computeResults(readRun(join(ROOT, "loadtest/results/example/run.json.gz")));

describe("the example run", () => {
  it.for([
    ["loadtest/README.md", resultsPageBlocks],
    ["loadtest/method.md", labPageBlocks],
  ] as const)("provides the tables of %s", async ([page, blocks], { expect }) => {
    const path = join(ROOT, page);
    await expect(replaceBlocks(readFileSync(path, "utf8"), blocks(example))).toMatchFileSnapshot(
      path,
    );
  });

  it("charts both ends of the contended key's range", ({ expect }) => {
    const table = resultsPageBlocks(example)["key-value"] ?? "";
    const [, spread, shared] = /quorum-consistency.* ([\d.]+)–([\d.]+)\/s/.exec(table) ?? [];
    expect(keyValueChart(example)?.alternative).toContain(
      `quorum-consistency: ${spread}–${shared}/s`,
    );
  });

  it("charts the measured price", ({ expect }) => {
    const store = example.scenarios.distance.find(({ pattern }) => pattern === "bloom-sstable");
    const { alternative } = keyValueChart(example) ?? {};
    expect(alternative).toContain(`bloom-sstable: $${store?.usdPerMillion?.toFixed(2)}`);
    expect(alternative).toMatch(/cache-aside: \$[\d.]+ \+ Postgres/);
  });

  it.for(["coordinator-ring", "quorum-consistency", "sharding-replica", "bloom-sstable"] as const)(
    "agrees with the cost table on the price of %s",
    (id, { expect }) => {
      const { read, write } = readRecordedCounts()[id] ?? {};
      const measured = example.scenarios.distance.find(({ pattern }) => pattern === id);
      assert(read && write && measured?.usdPerMillion);
      const listed = 0.8 * dollarsPerMillion(read) + 0.2 * dollarsPerMillion(write);
      // The run draws its reads and writes at random.
      expect(Math.abs(measured.usdPerMillion / listed - 1)).toBeLessThan(0.12);
    },
  );

  it("is valid, and has evidence for every pattern", ({ expect }) => {
    expect(example.run.verdict).toEqual({ valid: true, reasons: [] });
    expect(example.patterns.filter(({ evidence }) => evidence.length > 0)).toHaveLength(10);
  });

  it("takes less CPU time per request than the cost estimate assumes", ({ expect }) => {
    const tiers = example.patterns.flatMap(({ response }) => response);
    const mostUs = Math.max(...tiers.map(({ cpuUs }) => cpuUs.worker ?? Number.NaN));
    expect(mostUs / 1_000).toBeLessThan(ASSUMPTIONS.cpuMs);
  });

  it("cannot be replaced by a run without the heavy tier or the scenarios", ({ expect }) => {
    const light = computeResults(syntheticRun({ patterns: ["leaderboard"] }));
    expect(() => resultsPageBlocks(light)).toThrow("no outage scenario");
    expect(() => resultsPageBlocks({ ...light, scenarios: example.scenarios })).toThrow(
      "no heavy tier",
    );
  });
});
