import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterAll, describe, it, onTestFinished, vi } from "vitest";
import { createTempDir } from "../local/testing/temp-dir.ts";
import type { PatternId } from "../shared/patterns.ts";
import { readLabOptions } from "./plan/options.ts";
import { isComplete } from "./plan/resume.ts";
import { REFERENCE_META } from "./protocol/reference.ts";
import { buildGuideForRun } from "./recommendations/guide.ts";
import { RUN_FILE, readRun } from "./run-file/store.ts";
import { runLab } from "./run-lab.ts";
import { startCountingServer } from "./test/counting-server.ts";

const server = await startCountingServer();
afterAll(server.close);
/** Reaches the server on loopback, but counts as a deployment. */
const TARGET = `http://0.0.0.0:${server.port}`;
const WRITE = { id: "write", label: "Write", kind: "write", share: 1, storeCommands: 1 } as const;

/** Runs `--quick` with the stand-in for k6. */
async function measure(fakeK6: string, patterns: PatternId[], ...more: string[]) {
  const folder = createTempDir();
  const out = join(folder, "results");
  const standIn = `exec "${process.execPath}" "${import.meta.dirname}/test/fake-k6.ts" "$@"`;
  writeFileSync(join(folder, "k6"), `#!/bin/sh\n${standIn}\n`, { mode: 0o755 });
  vi.stubEnv("PATH", `${folder}${delimiter}${process.env["PATH"]}`);
  vi.stubEnv("FAKE_K6", fakeK6);
  onTestFinished(() => void vi.unstubAllEnvs());
  const args = ["--quick", "--target", TARGET, "--key", "k", "--yes", "--out", out, ...more];
  const journeys = patterns.map((pattern) => ({
    path: `${pattern}.ts`,
    meta: { ...REFERENCE_META, pattern, operations: [WRITE] },
  }));
  const printed: string[] = [];
  const log = (line: unknown) => printed.push(String(line));
  await runLab(readLabOptions(args), log, new AbortController().signal, async () => journeys).catch(
    log,
  );
  const results = join(out, readdirSync(out)[0] ?? "");
  const report = readFileSync(join(results, "report.html"), "utf8");
  return { run: readRun(join(results, RUN_FILE)), report, printed: printed.join("\n") };
}

describe("a run against a deployment", { timeout: 120_000 }, () => {
  it("measures the patterns at the same time, and reports error pages as a rate", async ({
    expect,
  }) => {
    vi.stubEnv("FAKE_K6_MEETING", createTempDir());
    const { run, report, printed } = await measure("error-page", ["leaderboard", "line-streams"]);
    expect(printed).toContain("about 4 min with a round trip of 230 ms");
    expect(run).toMatchObject({ version: 7, method: "concurrent", sessions: [{}, {}] });
    for (const { failures, doubts, disturbances } of run.sessions)
      expect([...failures, ...doubts]).toEqual(disturbances);
    expect(report).toContain("0 wrong responses out of 2,000 · error rate 0.100%");
    expect(report).toContain("each round at the same time");

    const { method: _, ...older } = run;
    const { comparison } = buildGuideForRun(run, { ...older, version: 6 });
    expect(comparison?.caveats.join()).toContain("the methods differ");
  });

  it("does not let an error page excuse other lost data", async ({ expect }) => {
    const { run } = await measure("loses-data", ["leaderboard"]);
    expect(run.sessions[0]?.failures).toEqual([
      "check failed: everything is there (a write is missing)",
    ]);
  });

  it("stops at the daily limit, keeps its measurements, and blames no pattern", async ({
    expect,
  }) => {
    const { run, printed } = await measure("daily-limit", ["leaderboard"], "--tier", "all");
    expect(printed).toMatch(/RANKING.*The run was stopped.*daily limit.*midnight UTC/s);
    expect(run.sessions.map(({ loads }) => loads[0]?.requests.outcome.length)).toEqual([
      1_000, 120,
    ]);
    expect(run.verdict.reasons).toContainEqual(expect.stringMatching(/^Cloudflare began to block/));
    expect(buildGuideForRun(run).avoid).toEqual([]);
    expect(isComplete(run)).toBe(false);
  });
});
