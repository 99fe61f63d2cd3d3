import { describe, it } from "vitest";
import { buildGuideForRun } from "../recommendations/guide.ts";
import type { Run } from "../run-file/schema.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { csvCell, summaryFiles } from "./summary-files.ts";

const PATTERNS = ["leaderboard", "cache-aside"] as const;
const before = syntheticRun({ patterns: PATTERNS, seed: 2 });

function renderFiles(run: Run, baseline: Run | null = null) {
  const files = summaryFiles(buildGuideForRun(run, baseline));
  return (name: string) => files.get(name) ?? "";
}

describe("the summaries of a run", () => {
  it("contain the report's results as JSON, in a few KB for all patterns", ({ expect }) => {
    const json = renderFiles(syntheticRun({ failing: "leaderboard" }))("summary.json");
    expect(json.length).toBeLessThan(10_240);
    const summary = JSON.parse(json);
    expect(summary).toMatchObject({
      format: "edge-kv-patterns/summary",
      version: 1,
      valid: false,
      repeats: 3,
      limit: { quantile: 0.99, ms: 50 },
      changes: null,
      avoid: [{ pattern: "leaderboard", when: "" }],
    });
    expect(summary.patterns).toHaveLength(10);
    expect(summary.jobs).toContainEqual({
      id: "rankings",
      need: "rankings",
      take: null,
      instead: [],
    });
  });

  it("list what changed since another run", ({ expect }) => {
    const slower = { "cache-aside": 1.5 };
    const file = renderFiles(syntheticRun({ patterns: PATTERNS, slower }), before);
    expect(JSON.parse(file("summary.json")).changes).toMatchObject({ since: before.id, better: 0 });
    expect(file("summary.md")).toMatch(/\*\*Changed since .*: [123] worse, 0 better/);
    expect(file("summary.md")).toMatch(/- cache-aside: response time .* ms, was .* ms \(worse\)/);
  });

  it("give the reason for each recommendation in Markdown", ({ expect }) => {
    expect(renderFiles(before)("summary.md")).toMatch(
      /^\| rankings \| leaderboard \| Ranks are exact.* \| [\d.]+ ms \| \d+\/s \| \$/m,
    );
  });

  it("have one row for each pattern in CSV, with the same number of cells", ({ expect }) => {
    const rows = renderFiles(before)("summary.csv").trimEnd().split("\r\n");
    expect(rows.map((row) => row.split(",").length)).toEqual([29, 29, 29]);
    expect(rows[1]).toMatch(/^20260101-000000-test,local stack,leaderboard,true,1,\d/);
  });

  it("contain nothing that Markdown would interpret as markup", ({ expect }) => {
    const target = { kind: "remote", name: "a|b<img>@team" } as const;
    const text = renderFiles({ ...before, target })("summary.md");
    expect(text).toContain("a\\|b\\<img\\>@\u200bteam");
  });
});

describe("a cell of a CSV file", () => {
  it("stays text if a spreadsheet would interpret it as a formula", ({ expect }) => {
    expect(["=1+1", "+1", "-1", "@SUM(A1)", "\tx"].map(csvCell)).toEqual([
      "'=1+1",
      "'+1",
      "'-1",
      "'@SUM(A1)",
      "'\tx",
    ]);
    expect(csvCell('=HYPERLINK("x","y")')).toBe('"\'=HYPERLINK(""x"",""y"")"');
    expect(csvCell("\rx")).toBe('"\'\rx"');
  });

  it("keeps a number as a number, and is empty for null", ({ expect }) => {
    expect([-1.5, 0, null].map(csvCell)).toEqual(["-1.5", "0", ""]);
  });
});
