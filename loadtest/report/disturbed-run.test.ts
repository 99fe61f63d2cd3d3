import { join } from "node:path";
import { describe, it } from "vitest";
import { validateRun } from "../checks/check-session.ts";
import { hasFailed } from "../exit-code.ts";
import { requireSettings } from "../plan/resume.ts";
import { buildGuideForRun } from "../recommendations/guide.ts";
import type { Session } from "../run-file/schema.ts";
import { readRun } from "../run-file/store.ts";
import { buildCharts } from "./charts/charts.ts";
import { buildSummary } from "./summary-json.ts";
import { COLUMNS_MAX, guideText, rankingLines } from "./terminal-summary.ts";

const example = readRun(join(import.meta.dirname, "../results/example/run.json.gz"));
const BUSY = { doubts: ["busy"], disturbances: ["busy"] };

/** Gives one pattern a clearly longer tail, which the published run need not have. */
function withSlowQuorum(session: Session): Session {
  if (session.pattern !== "quorum-consistency") return session;
  const loads = session.loads.map(({ requests, ...load }) => ({
    ...load,
    requests: { ...requests, durationUs: requests.durationUs.map((us) => 3 * us) },
  }));
  return { ...session, loads };
}

/** The light tier of the published run, with `change` applied to its first session. */
function runWith(change: Partial<Session>, isQuick = false) {
  const sessions = example.sessions
    .filter(({ loads: [load] }) => (isQuick ? load?.tier === "light" : load?.tier !== "heavy"))
    .map(withSlowQuorum)
    .map((session, index) => (index === 0 ? { ...session, ...change } : session));
  const settings = { ...requireSettings(example), isQuick };
  return { ...example, scenarios: {}, sessions, settings, verdict: validateRun(sessions) };
}

const quiet = buildGuideForRun(runWith({}));
const disturbed = buildGuideForRun(runWith(BUSY));

describe("a disturbed run", () => {
  it.for(["capacity", "p99"] as const)("names no winner for %s", (measure, { expect }) => {
    expect(quiet.conclusions.standing(measure).pairs).not.toEqual([]);
    expect(disturbed.conclusions.standing(measure).pairs).toEqual([]);
  });

  it("prints no rate or tail, and marks its times and charts", ({ expect }) => {
    const text = guideText(disturbed);
    expect(guideText(quiet)).toMatch(/Generator's CPU.*Highest peak throughput/s);
    expect(text).not.toMatch(/Highest peak throughput|\d\/s/);
    expect(text).toContain("UNDER A HELD OVERLOAD");
    expect(text).toContain("absolute times are disturbed");
    expect(text).toMatch(/baseline +~[\d.]+ ms +– /);
    expect(text.split("\n").filter((line) => line.length > COLUMNS_MAX)).toEqual([]);
    expect(buildCharts(disturbed.results, disturbed.conclusions)[0]?.title).toContain(
      "(disturbed)",
    );
  });

  it("keeps its ranking, counts and prices", ({ expect }) => {
    const { patterns, ratios } = buildSummary(quiet);
    expect(buildSummary(disturbed)).toMatchObject({
      valid: false,
      disturbed: true,
      patterns,
      ratios,
    });
    expect(disturbed.conclusions.standing("mean")).toEqual(quiet.conclusions.standing("mean"));
  });

  it("has no ranking if a load was also incomplete", ({ expect }) => {
    const guide = buildGuideForRun(runWith({ ...BUSY, doubts: ["busy", "incomplete"] }, true));
    expect([rankingLines(guide), hasFailed(guide)]).toEqual([[], true]);
  });

  it("passes only if it is quick, is not compared, and no pattern failed", ({ expect }) => {
    const quick = runWith(BUSY, true);
    expect(hasFailed(buildGuideForRun(quick))).toBe(false);
    expect(hasFailed(disturbed)).toBe(true);
    expect(hasFailed(buildGuideForRun(quick, runWith({}, true)))).toBe(true);
    expect(hasFailed(buildGuideForRun(runWith({ ...BUSY, failures: ["wrong"] }, true)))).toBe(true);
  });
});
