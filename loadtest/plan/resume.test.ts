import { describe, it } from "vitest";
import { buildReport } from "../report/page.ts";
import { Journal } from "../run-file/journal.ts";
import type { Run } from "../run-file/schema.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { readLabOptions } from "./options.ts";
import {
  isComplete,
  needsMeasuring,
  requireSameSetup,
  restoreOptions,
  sessionsToMeasure,
} from "./resume.ts";

const old = syntheticRun({
  patterns: ["leaderboard"],
  disturbed: "leaderboard",
  repeats: 2,
  plannedMs: 50,
});
const [disturbed, quiet] = old.sessions;
if (disturbed === undefined || quiet === undefined) throw new Error("there are two sessions");
const settings = {
  tiers: ["light", "heavy"],
  repeats: 2,
  vus: 4,
  isLimitGiven: true,
  failOnWorse: false,
  isCompared: false,
  target: "https://kv.example.com",
  codeSha256: "clean",
} as const;
const empty: Run = { ...old, seed: 9, sessions: [], settings };
const STEP = { step: 0, name: "leaderboard, repeat 1", isSdk: false };

describe("resuming a run", () => {
  it("restores its original options, and rejects new ones", ({ expect }) => {
    expect(restoreOptions(empty, readLabOptions(["--resume", "a", "--key", "k"]))).toMatchObject({
      tiers: ["light", "heavy"],
      vus: 4,
      seed: 9,
      patterns: ["leaderboard"],
      target: "https://kv.example.com",
      key: "k",
    });
    expect(() => readLabOptions(["--resume", "a", "--tier", "light"])).toThrow(
      "--tier cannot be used with --resume",
    );
    expect(() => restoreOptions(old, readLabOptions([]))).toThrow("has no saved settings");
  });

  const same = { ...empty.fingerprint, codeSha256: "clean", isOwnStack: true };

  it.for([
    [{ commit: "abc" }, /at commit 0123\w+, and this is abc/],
    [{ codeSha256: "edited" }, /different source files/],
    [{ cpus: 8 }, /and this is Test CPU with 8 CPUs/],
    [{ versions: { node: "24.0.0", k6: "1.9.0" } }, /with k6 1.8.1, and this is 1.9.0/],
    [{ isOwnStack: false }, /on the lab's own stack, and now a local stack is running/],
  ] as const)("needs the same setup: %j", ([change, message], { expect }) => {
    // A session without loads does not reveal which kind of stack was used.
    const run = { ...empty, sessions: [quiet, { ...quiet, loads: [], isFreshProcess: false }] };
    requireSameSetup(run, same);
    expect(() => requireSameSetup(run, { ...same, ...change })).toThrow(message);
  });

  it("does not replace a running stack with the lab's own", ({ expect }) => {
    const run = { ...empty, sessions: [{ ...quiet, isFreshProcess: false }] };
    expect(() => requireSameSetup(run, same)).toThrow("Start it and pass its --data");
  });

  it("measures missing or disturbed sessions, but never failed ones", ({ expect }) => {
    const failed = { ...disturbed, failures: ["a write was lost"] };
    expect([undefined, disturbed, quiet, failed].map(needsMeasuring)).toEqual([
      true,
      true,
      false,
      false,
    ]);
  });

  it("records every part and every discarded attempt, and the report shows them", ({ expect }) => {
    let saved = empty;
    const nextPart = () =>
      new Journal(saved, [STEP], empty.fingerprint, (run) => {
        saved = run;
      });
    // Killed during its first attempt.
    nextPart().begin(STEP);
    expect(buildReport(saved, null).html).toContain("the run is unfinished after 0 of 1 sessions");
    const second = nextPart();
    expect(second.begin(STEP)).toBe(1);
    second.keep(STEP, disturbed);
    expect(isComplete(second.end("finished"))).toBe(false);
    const third = nextPart();
    expect(third.begin(STEP)).toBe(2);
    third.keep(STEP, quiet);
    expect(isComplete(third.end("finished"))).toBe(true);

    expect(saved.discarded?.map(({ part, reason }) => [part, reason])).toEqual([
      [0, "the lab was killed"],
      [1, "other programs used 30% of the CPU"],
    ]);
    const { html, summaries } = buildReport(saved, null);
    for (const text of [html, summaries.get("summary.md")]) {
      expect(text).toMatch(/Trustworthy.* · resumed 2 times · 2 attempts discarded/);
    }
    expect(html).toContain("leaderboard, repeat 1, in part 1: the lab was killed");
  });
});

describe("the sessions that a resumed run pays for", () => {
  it("include all that take turns with an untrustworthy one, except those that failed", ({
    expect,
  }) => {
    const run = syntheticRun({ patterns: ["leaderboard"], repeats: 4, plannedMs: 50 });
    const changes = [{ doubts: ["disturbed"] }, {}, { failures: ["a lost write"] }, {}];
    const sessions = run.sessions.map((session, step) => ({ ...session, step, ...changes[step] }));
    const plan = ["turns", "turns", "turns", "alone", "missing"].map((group, step) => ({
      group,
      step,
    }));
    expect(sessionsToMeasure(plan, { ...run, sessions }).map(({ step }) => step)).toEqual([
      0, 1, 4,
    ]);
  });
});
