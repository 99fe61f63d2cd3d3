import { assert, describe, it } from "vitest";
import { REFERENCE_META } from "../protocol/reference.ts";
import { buildGuideForRun } from "../recommendations/guide.ts";
import { trustText } from "../recommendations/headlines.ts";
import { scenarioSections } from "../report/sections/scenarios.ts";
import { reliabilitySection } from "../report/sections/verification.ts";
import { summaryFiles } from "../report/summary-files.ts";
import { guideText } from "../report/terminal-summary.ts";
import { runSchema, THROUGHPUT_RUN_VERSION } from "../run-file/schema.ts";
import { runSession } from "../runner/run-session.ts";
import { type Behavior, scriptedGenerator, UNUSED_TARGET } from "../test/scripted-generator.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { readLabOptions } from "./options.ts";
import { planSessions, sendLoads } from "./plan.ts";

const WRITE = { id: "write", label: "Write", kind: "write", share: 1, storeCommands: 1 } as const;
const journey = {
  path: "",
  meta: { ...REFERENCE_META, pattern: "leaderboard", operations: [WRITE] },
} as const;
const older = syntheticRun({ patterns: ["leaderboard"], repeats: 1, plannedMs: 50 });
const CONTENDED = { failure: { status: 409, error: "contended" } };

/** `behaviors` are those of the overload and the loads after it, and `earlier` those of the loads before it. */
async function measure(behaviors: Behavior[], violations: string[] = [], earlier: Behavior[] = []) {
  const plan = planSessions([journey], readLabOptions([]), false)[1];
  assert(plan !== undefined);
  const unknown: number[] = [];
  const generator = scriptedGenerator(
    ({ expectsRejections }) => (expectsRejections ? behaviors : earlier).shift() ?? {},
    (task) => {
      unknown.push(...(task.unknown ?? []));
      return violations;
    },
  );
  const { session } = await runSession({
    ...{ generator, journey, target: UNUSED_TARGET, runId: "r", seed: 1, repeat: 0 },
    ...{ isFreshProcess: true, signal: new AbortController().signal, onProgress() {} },
    drive: (send) => sendLoads(send, plan),
  });
  const sessions = [{ ...session, doubts: [], disturbances: [] }];
  const run = runSchema.parse({ ...older, version: THROUGHPUT_RUN_VERSION, sessions });
  return { unknown, failures: session.failures, guide: buildGuideForRun(run) };
}

describe("a held overload", () => {
  it("reports rejections as a result, and advises against the pattern", async ({ expect }) => {
    const { unknown, failures, guide } = await measure([CONTENDED]);
    expect([unknown.length, failures, guide.results.trust.wrongAnswers]).toEqual([400, [], 0]);
    expect(guide.avoid).toMatchObject([
      { when: "with 64 callers for 8 seconds", reason: "10.0% of the requests failed (contended)" },
    ]);
    const files = summaryFiles(guide);
    expect(guideText(guide)).toMatch(/leaderboard +10% +90% +yes/);
    expect(scenarioSections(guide, []).collapsed.at(-1)?.markup).toMatch(/10%.*90%.*yes/);
    expect(files.get("summary.md")).toContain("| leaderboard | 10% | 90% | yes |");
    expect(files.get("summary.csv")).toMatch(/,0\.1,0\.9\d*,true/);
    expect(files.get("summary.json")).toContain('"failedShare": 0.1');
  });

  it.for([CONTENDED, { gapMs: 10 }])(
    "is not recovered from while this lasts: %j",
    async (bad, { expect }) => {
      expect((await measure([{}, bad, bad])).guide.avoid).toEqual([]);
      expect((await measure([{}, bad, bad, bad])).guide.avoid).toMatchObject([
        { reason: "it did not recover afterwards", isFailed: false },
      ]);
    },
  );

  it("counts the rejections before it apart from wrong responses", async ({ expect }) => {
    const busy = { failure: { status: 503, error: "http_503" } };
    const { guide } = await measure([CONTENDED], [], [{}, {}, busy]);
    expect(guide.results.isDeployment).toBe(false);
    const { wrongAnswers } = guide.results.trust;
    expect(wrongAnswers).toBeGreaterThan(0);
    expect(trustText(guide.results.trust)).toMatch(
      new RegExp(` 0 wrong responses out of .*\\(${wrongAnswers} lost or rejected\\)`),
    );
    expect(reliabilitySection(guide).markup).toContain("Errors and wrong responses");
  });

  it("excuses neither wrong responses nor lost writes", async ({ expect }) => {
    const wrong = await measure([{ failure: { status: 200, error: "wrong_score" } }]);
    expect([wrong.failures.length, wrong.guide.results.trust.wrongAnswers]).toEqual([1, 400]);
    expect((await measure([CONTENDED], ["lost"])).failures).toEqual(["check failed: data (lost)"]);
  });

  it("leaves only response times to compare with an older run", ({ expect }) => {
    const { comparison } = buildGuideForRun({ ...older, version: THROUGHPUT_RUN_VERSION }, older);
    expect(comparison).toMatchObject({ rows: [{ metric: "response" }], isInconclusive: false });
    expect(comparison?.caveats.join()).toContain("different methods");
  });
});
