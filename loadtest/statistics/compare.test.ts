import { describe, it } from "vitest";
import { type SyntheticPlan, syntheticRun } from "../test/synthetic-run.ts";
import { compareRuns } from "./compare.ts";
import { computeResults, type Results } from "./results.ts";

const patterns = ["coordinator-ring", "leaderboard"] as const;
const run = (seed: number, plan: SyntheticPlan = {}) =>
  computeResults(syntheticRun({ patterns, seed, ...plan }));
const runs = Array.from({ length: 21 }, (_, seed) => run(seed, { plannedMs: 150 }));

const named = (now: Results, before: Results) =>
  compareRuns(now, before)
    .rows.filter(({ difference }) => difference !== "none")
    .map(({ pattern, metric, difference }) => `${pattern} ${metric} ${difference}`);

describe("comparing runs", () => {
  it("reports no difference in 210 comparisons of the same code", ({ expect }) => {
    const pairs = runs.flatMap((now, place) => runs.slice(place + 1).map((one) => named(now, one)));
    expect(pairs.flat()).toEqual([]);
  });

  it("does not compare runs of different generators", ({ expect }) => {
    const slow = run(1, { slower: { leaderboard: 2 } });
    const builtIn = computeResults({ ...slow.run, generator: "built-in" });
    expect(compareRuns(builtIn, run(1))).toMatchObject({
      rows: [],
      isTrusted: false,
      caveats: [expect.stringContaining("built-in in this run, k6 in the other")],
    });
  });

  it("finds a pattern that takes 50% longer, and flags no other", ({ expect }) => {
    for (const [seed, before] of runs.entries()) {
      const found = named(
        run(seed + 100, { plannedMs: 150, slower: { leaderboard: 1.5 } }),
        before,
      );
      expect(found).toContain("leaderboard response worse");
      expect(found.filter((one) => !/^leaderboard \w+ worse$/.test(one))).toEqual([]);
    }
  });

  it("ignores small differences, and those that the repeats disagree on", ({ expect }) => {
    const calm = { deviation: 0.001 };
    expect(named(run(2, { ...calm, slower: { leaderboard: 1.15 } }), run(1, calm))).toEqual([]);
    const { run: usual } = run(1);
    const [odd] = run(2, { slower: { "coordinator-ring": 4 } }).run.sessions;
    const restless = computeResults({ ...usual, sessions: odd ? usual.sessions.with(0, odd) : [] });
    const [response] = compareRuns(restless, run(1)).rows;
    expect((response?.now ?? 0) / (response?.before ?? 1)).toBeGreaterThan(1.5);
    expect(response).toMatchObject({ metric: "response", difference: "none" });
  });

  it("counts the rows that are worse, better, and neither", ({ expect }) => {
    const slow = run(100, { slower: { leaderboard: 4 }, plannedMs: 3_000 });
    const { worse, better, notDistinguishable } = compareRuns(slow, run(1));
    expect([worse, better, notDistinguishable]).toEqual([3, 0, 3]);
    expect(compareRuns(run(1), slow).better).toBe(3);
  });

  it("reports no difference from a run that other programs disturbed, and explains why", ({
    expect,
  }) => {
    const plan = { slower: { leaderboard: 4 }, disturbed: "coordinator-ring" } as const;
    const doubtful = computeResults({ ...run(100, plan).run, id: "busy" });
    expect([...named(doubtful, run(1)), ...named(run(1), doubtful)]).toEqual([]);
    const { caveats } = compareRuns(run(1, { failing: "leaderboard" }), doubtful);
    expect(caveats.join()).toMatch(/the numbers of busy cannot be trusted.*two runs is invalid/);
  });

  it("rates fast errors as worse, not faster", ({ expect }) => {
    const quick = run(100, { failing: "leaderboard", slower: { leaderboard: 0.3 } });
    expect(named(quick, run(1))).toEqual(
      ["response", "capacity", "tail"].map((metric) => `leaderboard ${metric} worse`),
    );
  });

  it("skips a pattern whose workload has changed, and explains why", ({ expect }) => {
    const { run: slow } = run(100, { slower: { leaderboard: 4, "coordinator-ring": 4 } });
    const changed = slow.patterns.map((one) =>
      one.id === "leaderboard" ? { ...one, workloadVersion: 2 } : one,
    );
    const { rows, caveats } = compareRuns(computeResults({ ...slow, patterns: changed }), run(1));
    expect(new Set(rows.map(({ pattern }) => pattern))).toEqual(new Set(["coordinator-ring"]));
    expect(caveats).toEqual([
      expect.stringMatching(/^leaderboard is not compared, because its workload differs/),
    ]);
  });

  it("explains why two runs should not be compared", ({ expect }) => {
    const before = run(1);
    const fingerprint = { ...before.run.fingerprint, cpuModel: "Other", calibrationMs: 40 };
    const elsewhere = computeResults({ ...run(2, { isRemote: true }).run, seed: 9, fingerprint });
    expect(compareRuns(run(2), before).caveats).toEqual([]);
    expect(compareRuns(elsewhere, before).caveats).toHaveLength(4);
  });
});
