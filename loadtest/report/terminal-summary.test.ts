import { describe, it } from "vitest";
import { buildGuideForRun } from "../recommendations/guide.ts";
import { type SyntheticPlan, syntheticRun } from "../test/synthetic-run.ts";
import { COLUMNS_MAX, guideText } from "./terminal-summary.ts";

function renderText(plan: SyntheticPlan, before: SyntheticPlan | null = null): string {
  return guideText(buildGuideForRun(syntheticRun(plan), before && syntheticRun(before)));
}

describe("the first screen on a terminal", () => {
  it("shows whether to trust the run, what to use, what to avoid and what changed", ({
    expect,
  }) => {
    const text = renderText(
      { failing: "leaderboard" },
      { seed: 2, slower: { "cache-aside": 1.5 } },
    );
    expect(text).toMatch(
      /^Trustworthy · 1 pattern FAILED · 3 repeats · 2% of the CPU used by other programs · [\d,]+ wrong/m,
    );
    expect(text).toMatch(/^API limits +rate-limiting +[\d.]+ ms +\d+\/s +\$[\d.]+ to \$[\d.]+$/m);
    expect(text).toMatch(/^ {2}Alternative: Cloudflare Queues, if /m);
    expect(text).toMatch(/^ {2}Or quorum-consistency: /m);
    expect(text.replaceAll("\n", " ")).toContain("Peak throughput's bottleneck: mostly ");
    expect(text).toMatch(/^AVOID {4}leaderboard: 99% of the requests failed/m);
    expect(text).toMatch(/^CHANGED {2}since .*: \d worse, \d better, \d+ not distinguishable$/m);
  });

  it("gives the reason before the numbers if the run cannot be trusted", ({ expect }) => {
    const text = renderText({ disturbed: "cache-aside" });
    expect(text.indexOf("NOT TRUSTWORTHY")).toBeLessThan(text.indexOf("I need"));
    expect(text).toContain("  cache-aside, repeat 1: other programs used 30% of the CPU");
  });

  it("fits into the width of a terminal", ({ expect }) => {
    const text = renderText({ failing: "cache-aside", disturbed: "leaderboard" }, { seed: 2 });
    for (const line of text.split("\n")) expect(line.length).toBeLessThanOrEqual(COLUMNS_MAX);
  });
});
