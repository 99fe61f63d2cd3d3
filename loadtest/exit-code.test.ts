import { describe, it } from "vitest";
import { findMissedThreshold } from "./exit-code.ts";
import { buildGuideForRun } from "./recommendations/guide.ts";
import { guideText } from "./report/terminal-summary.ts";
import { CONCURRENT_RUN, type Run } from "./run-file/schema.ts";
import { syntheticRun } from "./test/synthetic-run.ts";

const patterns = ["leaderboard", "cache-aside"] as const;
const run = syntheticRun({ patterns, slower: { leaderboard: 2 } });
const none = { isLimitGiven: false, failOnWorse: false };

describe("user-supplied thresholds", () => {
  it("fail a run in which a pattern misses the given limit with one caller", ({ expect }) => {
    // With one caller, the mean is 6 ms for leaderboard and 3.5 ms for cache-aside.
    const guide = buildGuideForRun({ ...run, limit: { quantile: 0.5, ms: 4 } });
    const given = { ...none, isLimitGiven: true };
    expect(findMissedThreshold(guide, given)).toEqual({
      exitCode: 3,
      reason: "With one caller, these patterns miss P50 under 4 ms: leaderboard.",
    });
    expect(findMissedThreshold(guide, none)).toBeNull();
    expect(findMissedThreshold(buildGuideForRun(run), given)).toBeNull();
  });

  it("fail a run that is worse than the baseline, with --fail-on-worse", ({ expect }) => {
    const guide = buildGuideForRun(run, syntheticRun({ patterns, seed: 2 }));
    const wanted = { ...none, failOnWorse: true };
    expect(findMissedThreshold(guide, wanted)?.exitCode).toBe(4);
    expect(findMissedThreshold(guide, none)).toBeNull();
    expect(findMissedThreshold(buildGuideForRun(run, run), wanted)).toBeNull();
  });

  it("fail a run if the baseline is too unreliable to compare with", ({ expect }) => {
    const earlier = syntheticRun({ patterns, seed: 2 });
    const sessions = earlier.sessions.map((one) => ({
      ...one,
      doubts: ["the load generator was too slow"],
    }));
    const guide = buildGuideForRun(run, { ...earlier, sessions });
    const broken = findMissedThreshold(guide, { ...none, failOnWorse: true });
    expect(broken).toMatchObject({ exitCode: 1, reason: expect.stringMatching(/Measure again/) });
    expect(findMissedThreshold(guide, none)).toBeNull();
  });

  it("pass a run in which only some workloads differ, and warn about those", ({ expect }) => {
    const changed = run.patterns.map((one) =>
      one.id === "leaderboard" ? { ...one, workloadVersion: 2 } : one,
    );
    const guide = buildGuideForRun({ ...run, patterns: changed }, run);
    expect(findMissedThreshold(guide, { ...none, failOnWorse: true })).toBeNull();
    expect(guide.comparison?.caveats).toEqual([expect.stringMatching(/^leaderboard is not/)]);
  });

  it("fail a run whose workloads all differ from the earlier one's", ({ expect }) => {
    const changed = {
      ...run,
      patterns: run.patterns.map((one) => ({ ...one, workloadVersion: 2 })),
    };
    const broken = findMissedThreshold(buildGuideForRun(changed, run), {
      ...none,
      failOnWorse: true,
    });
    expect(broken).toMatchObject({
      exitCode: 1,
      reason: expect.stringMatching(/workload differs/),
    });
  });

  it("fail a run that has no pattern in common with the earlier one, and name both", ({
    expect,
  }) => {
    const earlier = syntheticRun({ patterns: ["session-store"] });
    const guide = buildGuideForRun(run, earlier);
    const missed = findMissedThreshold(guide, { ...none, failOnWorse: true });
    expect(missed?.exitCode).toBe(1);
    for (const id of patterns)
      expect(missed?.reason).toContain(`${id} is not compared, because run`);
    expect(missed?.reason).toContain("Only the earlier run measured session-store.");
    expect(guideText(guide)).toMatch(/CHANGED +since \S+ inconclusive/);
  });

  it("pass a run with a pattern that the earlier one lacks, and name it", ({ expect }) => {
    const guide = buildGuideForRun(run, syntheticRun({ patterns: ["cache-aside"] }));
    expect(findMissedThreshold(guide, { ...none, failOnWorse: true })).toBeNull();
    expect(guide.comparison?.caveats).toEqual([expect.stringMatching(/^leaderboard is not/)]);
  });

  it("fail a run without capacities if its response times cannot be compared", ({ expect }) => {
    const sessions = run.sessions.map((one) => ({
      ...one,
      loads: one.loads.filter(({ kind }) => kind === "response"),
    }));
    const quick = { ...run, sessions };
    const missedAgainst = (earlier: Run) =>
      findMissedThreshold(buildGuideForRun(quick, earlier), { ...none, failOnWorse: true });
    expect(missedAgainst(run)).toBeNull();
    expect(missedAgainst({ ...run, ...CONCURRENT_RUN })).toMatchObject({
      exitCode: 1,
      reason: expect.stringContaining("the methods differ"),
    });
    expect(missedAgainst(syntheticRun({ patterns, tiers: ["heavy"] }))).toMatchObject({
      exitCode: 1,
      reason: expect.stringContaining(
        "cache-aside is not compared, because the runs have no load of it in common",
      ),
    });
  });

  it("mention the machine as a possible cause if the baseline ran on a different one", ({
    expect,
  }) => {
    const earlier = syntheticRun({ patterns, seed: 2 });
    const fingerprint = { ...earlier.fingerprint, calibrationMs: 10 };
    const guide = buildGuideForRun(run, { ...earlier, fingerprint });
    const broken = findMissedThreshold(guide, { ...none, failOnWorse: true });
    expect(broken?.reason).toMatch(
      /^Metrics that are worse than in run .* The machines differ in speed/,
    );
  });
});
