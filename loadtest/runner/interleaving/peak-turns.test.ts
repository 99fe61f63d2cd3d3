import { describe, it } from "vitest";
import { RunStoppedError } from "../../../local/command-support/stop-signals.ts";
import { readLabOptions } from "../../plan/options.ts";
import { PEAK_ROUNDS, planSessions, type SendLoad, sendLoads } from "../../plan/plan.ts";
import { REFERENCE_META } from "../../protocol/reference.ts";
import { buildGuideForRun } from "../../recommendations/guide.ts";
import { guideText } from "../../report/terminal-summary.ts";
import { THROUGHPUT_RUN_VERSION } from "../../run-file/schema.ts";
import { scriptedGenerator, UNUSED_TARGET } from "../../test/scripted-generator.ts";
import { syntheticRun } from "../../test/synthetic-run.ts";
import { LoadFailedError } from "../generators/generator.ts";
import { takePeakTurns } from "./peak-turns.ts";

const patterns = ["quorum-consistency", "leaderboard"] as const;
const journeys = patterns.map((pattern) => ({
  path: pattern,
  meta: { ...REFERENCE_META, pattern },
}));
const planFor = (isRemote: boolean) =>
  planSessions(journeys, readLabOptions([]), isRemote).filter(({ kind }) => kind === "peak");
const levels = {
  ...syntheticRun({ patterns, plannedMs: 600 }),
  version: THROUGHPUT_RUN_VERSION,
} as const;

function takeTurns(behave: Parameters<typeof scriptedGenerator>[0]) {
  const participants = planFor(false).map((plan) => ({
    ...{ generator: scriptedGenerator(behave), journey: plan.journey, callers: 4 },
    ...{ runId: "r", seed: 1, repeat: 0, signal: new AbortController().signal, onProgress() {} },
    drive: (send: SendLoad) => sendLoads(send, plan),
  }));
  return takePeakTurns({ target: UNUSED_TARGET, seed: 1, patterns: participants });
}

describe("peak throughput", () => {
  it("is compared round by round, so a small difference shows through a large drift", async ({
    expect,
  }) => {
    let loads = 0;
    const results = await takeTurns((_, { journey }) => {
      loads += 1;
      return { gapMs: (journey.path === "leaderboard" ? 4 : 5) * (loads > 14 ? 4 : 1) };
    });
    const turns = results.flatMap((one) =>
      one instanceof Error ? [] : { ...one.session, doubts: [], disturbances: [] },
    );
    const run = { ...levels, sessions: [...levels.sessions, ...turns] };
    const guide = buildGuideForRun(run, levels);
    expect(turns[0]?.warmupRequests).toBe(3_100);
    expect(guide.conclusions.standing("capacity").pairs).toEqual([
      { better: "leaderboard", worse: "quorum-consistency" },
    ]);
    expect(guideText(guide)).toMatch(/^leaderboard +156\/s +4 +16 ms/m);
    expect(guide.comparison).toMatchObject({ worse: 0, better: 0 });
  });

  it("names a pattern whose turns missed the limit", async ({ expect }) => {
    const results = await takeTurns((_, { journey }) => ({
      gapMs: journey.path === "leaderboard" ? 100 : 5,
    }));
    const turns = results.flatMap((one) =>
      one instanceof Error ? [] : { ...one.session, doubts: [], disturbances: [] },
    );
    const guide = buildGuideForRun({ ...levels, sessions: [...levels.sessions, ...turns] });
    expect(guideText(guide).replace(/\s+/g, " ")).toContain("but not in their turns: leaderboard.");
  });

  it("is still measured for the others if one generator fails, unless the run is stopped", async ({
    expect,
  }) => {
    const failWith = (error: Error, from: number) =>
      takeTurns(({ first }, { journey }) => {
        if (journey.path === "leaderboard" && first >= from) throw error;
        return {};
      });
    for (const from of [0, 1]) {
      const error = new LoadFailedError("ended");
      expect(await failWith(error, from)).toMatchObject([
        { session: { loads: Array(PEAK_ROUNDS).fill({ kind: "peak" }) } },
        error,
      ]);
      await expect(failWith(new RunStoppedError(), from)).rejects.toThrow(RunStoppedError);
    }
  });

  it("takes no turns against a deployment", ({ expect }) => {
    expect(planFor(true)).toEqual([]);
  });

  it("is shown with the generator's share of the CPU", ({ expect }) => {
    expect(guideText(buildGuideForRun(levels))).toMatch(
      /^leaderboard +\d+\/s +\d+ +\d+ ms +[1-9]\d*%$/m,
    );
  });
});
