import { describe, it } from "vitest";
import { REPEATS_OF_FEW } from "../plan/options.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { compareRuns } from "./compare.ts";

const plan = {
  patterns: ["coordinator-ring", "leaderboard"],
  plannedMs: 150,
  repeats: REPEATS_OF_FEW,
} as const;
const run = (seed: number) => syntheticRun({ ...plan, seed });

const RUNS = 21;
const runs = Array.from({ length: RUNS }, (_, seed) => run(seed));

describe("comparing runs", () => {
  it("names at most one difference in 200 comparisons of the same code", ({ expect }) => {
    const pairs = runs.flatMap((now, place) =>
      runs.slice(place + 1).map((before) => [now, before]),
    );
    const named = pairs
      .slice(0, 200)
      .flatMap(([now = run(1), before = run(2)]) => compareRuns(now, before).rows)
      .filter((row) => row.difference !== "none");
    expect(named.length, JSON.stringify(named)).toBeLessThanOrEqual(1);
  });

  it("finds a pattern that is 15 % slower in nearly all runs, and blames no other", ({
    expect,
  }) => {
    const found = runs.map((before, seed) => {
      const slower = { leaderboard: 1.15 };
      const { rows } = compareRuns(syntheticRun({ ...plan, slower, seed: seed + 100 }), before);
      return rows.filter((row) => row.difference !== "none");
    });
    const isFound = (rows: (typeof found)[number]) =>
      rows.some(({ pattern, difference }) => pattern === "leaderboard" && difference === "worse");
    expect(found.filter(isFound).length).toBeGreaterThanOrEqual(RUNS - 2);
    expect(found.flat().filter(({ pattern }) => pattern !== "leaderboard")).toEqual([]);
  });

  it("tells a slower machine from a slower pattern", ({ expect }) => {
    const slower = { leaderboard: 1.15 };
    const named = runs.flatMap((before, seed) => {
      const machine = { ...plan, machineSlowness: seed % 2 === 0 ? 1.4 : 0.7, seed: seed + 100 };
      const same = compareRuns(syntheticRun(machine), before);
      expect(same.slowness).toBeCloseTo(machine.machineSlowness, 1);
      expect(same.rows.filter((row) => row.difference !== "none")).toEqual([]);
      const { rows } = compareRuns(syntheticRun({ ...machine, slower }), before);
      return rows.filter((row) => row.difference !== "none");
    });
    expect(new Set(named.map((row) => `${row.pattern} ${row.difference}`))).toEqual(
      new Set(["leaderboard worse"]),
    );
    expect(named.length).toBeGreaterThanOrEqual(RUNS - 2);
  });

  it("compares the measured numbers if one of the runs was made against another machine", ({
    expect,
  }) => {
    const slow = syntheticRun({ ...plan, machineSlowness: 3, isRemote: true, seed: 100 });
    const { slowness, rows } = compareRuns(slow, run(1));
    expect(slowness).toBeNull();
    expect(rows.find((row) => row.metric === "response")?.ratio.value).toBeGreaterThan(1.8);
  });

  it("counts the rows that are worse, better, and neither", ({ expect }) => {
    const usual = syntheticRun({ patterns: plan.patterns });
    const slow = syntheticRun({ patterns: plan.patterns, slower: { leaderboard: 4 }, seed: 100 });
    const { worse, better, notDistinguishable, rows } = compareRuns(slow, usual);
    expect([worse, better, notDistinguishable]).toEqual([3, 0, 3]);
    expect(rows.filter((row) => row.difference === "worse").map((row) => row.metric)).toEqual([
      "response",
      "capacity",
      "tail",
    ]);
    expect(compareRuns(usual, slow).better).toBe(3);
  });

  it("names no difference to a run that other programs disturbed, and says so", ({ expect }) => {
    const quiet = run(1);
    const disturbed = {
      ...syntheticRun({ ...plan, slower: { leaderboard: 4 }, seed: 100 }),
      id: "busy",
    };
    const [first, ...others] = disturbed.sessions;
    if (first === undefined) throw new Error("no session");
    const doubts = ["other programs used 30 % of the CPU"];
    const doubtful = { ...disturbed, sessions: [{ ...first, doubts }, ...others] };
    expect(compareRuns(disturbed, quiet).worse).toBeGreaterThan(1);
    for (const { worse, better, caveats } of [
      compareRuns(doubtful, quiet),
      compareRuns(quiet, doubtful),
    ]) {
      expect([worse, better]).toEqual([0, 0]);
      expect(caveats.join()).toContain("the numbers of busy cannot be trusted");
    }
    const wrong = syntheticRun({ ...plan, failing: "leaderboard" });
    expect(compareRuns(wrong, doubtful).caveats.join()).toContain("two runs is invalid");
  });

  it("calls fast errors worse, not faster", ({ expect }) => {
    const quick = { failing: "leaderboard", slower: { leaderboard: 0.3 } } as const;
    const { rows } = compareRuns(syntheticRun({ ...plan, ...quick, seed: 100 }), run(1));
    expect(rows.map((row) => row.difference)).toEqual([
      ...["none", "none", "none"],
      ...["worse", "worse", "worse"],
    ]);
  });

  it("explains why two runs should not be compared", ({ expect }) => {
    const { fingerprint } = run(1);
    const before = { ...run(1), fingerprint: { ...fingerprint, journeysSha256: "a" } };
    const other = { cpuModel: "Other", calibrationMs: 40, journeysSha256: "b" };
    const elsewhere = { ...run(2), seed: 9, fingerprint: { ...fingerprint, ...other } };
    expect(compareRuns(run(2), before).caveats).toEqual([]);
    expect(compareRuns(elsewhere, before).caveats).toHaveLength(4);
    const remote = syntheticRun({ ...plan, isRemote: true });
    expect(compareRuns({ ...remote, target: before.target }, before).caveats).toEqual([
      "Different processes were sampled. Only in this run: none. Only in the other run: worker, gateway, redis, postgres.",
    ]);
  });
});
