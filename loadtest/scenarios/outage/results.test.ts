import { describe, it } from "vitest";
import { PATTERNS } from "../../../shared/patterns.ts";
import { planPasses } from "./measure.ts";
import { measurePasses } from "./measure-passes.ts";
import { type OutageSeries, outageRecordSchema } from "./record.ts";
import { computeOutageResults, subjectName, toResult } from "./results.ts";
import { judgeOutage } from "./verdict.ts";
import { SUBJECTS } from "./workloads.ts";

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);

/** Ten calls a second for 20 s, of 2 ms each unless listed in `slow`. The fault covers calls 50 to 99. */
function series(
  changes: Partial<OutageSeries> = {},
  slow: Readonly<Record<number, number>> = {},
): OutageSeries {
  return {
    pattern: "coordinator-ring",
    fault: "kill",
    database: "a node",
    perSecond: 10,
    faultStartMs: 5_000,
    faultEndMs: 10_000,
    hasOccurred: true,
    lateMs: 3,
    ms: range(0, 200).map((index) => slow[index] ?? 2),
    failed: {},
    wrongResults: 0,
    checkedWrites: 40,
    lostWrites: 0,
    unreadableWrites: 0,
    ...changes,
  };
}

describe("the passes", () => {
  const passes = planPasses(SUBJECTS);

  it("cover every pattern", ({ expect }) => {
    const covered = passes.flatMap(({ subjects }) => subjects.map(({ pattern }) => pattern));
    expect(new Set(covered)).toEqual(new Set(PATTERNS.map(({ id }) => id)));
  });

  it("fail one database at a time, and run only the patterns that use it", ({ expect }) => {
    const wipes = passes.filter(({ fault }) => fault === "wipe");
    expect(wipes.map(({ database, subjects }) => [database, ...subjects.map(subjectName)])).toEqual(
      [
        ["node-1", "coordinator-ring", "quorum-consistency", "distributed-lock"],
        ["shard-1-primary", "sharding-replica", "sharding-replica (replica reads)"],
        ["postgres", "cache-aside"],
        expect.arrayContaining(["main", "cache-aside (Redis cache)", "session-store"]),
      ],
    );
  });
});

describe("a pass that fell behind its schedule", () => {
  const late = series({ lateMs: 400 });

  /** The first of eight passes has these attempts. The others are undisturbed. */
  async function measure(...attempts: OutageSeries[][]) {
    const discarded: string[] = [];
    const passes = range(0, 8).map((index) => ({
      durationMs: 100,
      measure: async () => (index === 0 ? (attempts.shift() ?? []) : [series()]),
    }));
    const all = await measurePasses(passes, async (reason) => {
      discarded.push(reason);
    });
    return { kept: all.slice(0, -7), discarded };
  }

  it("is measured again, and keeps its position", async ({ expect }) => {
    const punctual = series({ lateMs: 9 });
    expect(await measure([late], [punctual])).toEqual({
      kept: [punctual],
      discarded: ["coordinator-ring, kill: the generator fell 400 ms behind its schedule"],
    });
  });

  it("is kept if a pattern did not recover, unless that takes an operator", async ({ expect }) => {
    const stuck = { ...late, failed: { unavailable: range(50, 200) } };
    expect((await measure([stuck], [series()])).kept).toEqual([stuck]);
    const wiped = series({ ...stuck, pattern: "sharding-replica", fault: "wipe" });
    expect((await measure([wiped], [series()])).kept).toEqual([series()]);
  });

  it("is kept if it is still late when the budget runs out", async ({ expect }) => {
    expect(await measure([late], [late], [late], [series()])).toMatchObject({ kept: [late] });
  });

  it.for(["lostWrites", "unreadableWrites"])(
    "is kept if any of its patterns has %s",
    async (count, { expect }) => {
      const first = [late, series({ pattern: "quorum-consistency", [count]: 1 })];
      expect(await measure(first, [series()])).toEqual({ kept: first, discarded: [] });
    },
  );
});

describe("the figures of an outage", () => {
  it("shows no pause for a pattern that carries on, whatever happened before the fault", ({
    expect,
  }) => {
    const record = outageRecordSchema.parse({
      failures: [],
      doubts: [],
      series: [series({}, { 3: 900 })],
    });
    const [result] = computeOutageResults(record);
    expect(result).toMatchObject({
      failedShare: 0,
      slowestSuccessMs: 2,
      normalAfterMs: 0,
      lostWrites: 0,
      note: null,
    });
    expect(result?.calls[3]).toEqual({ atMs: 300, ms: 900, isOk: true });
  });

  it("counts slow calls as a pause, but not as failures", ({ expect }) => {
    expect(toResult(series({}, { 50: 1_500, 59: 600, 70: 200 }))).toMatchObject({
      failedShare: 0,
      disturbedShare: 2 / 50,
      slowestSuccessMs: 1_500,
      normalAfterMs: 1_000,
    });
  });

  it("does not say that a pattern stopped if it was only slow", ({ expect }) => {
    const slow = Object.fromEntries(range(50, 100).map((index) => [index, 300]));
    expect(toResult(series({}, slow))).toMatchObject({ disturbedShare: 1, note: null });
  });

  it("takes the share of failures from the fault, and the recovery from the whole pass", ({
    expect,
  }) => {
    const failed = { redis_unavailable: range(50, 110), deadline: [110] };
    expect(toResult(series({ failed }, { 110: 9_000 }))).toMatchObject({
      failedShare: 1,
      slowestSuccessMs: 2,
      normalAfterMs: 6_100,
      note: expect.stringContaining("Service stops"),
    });
  });

  it("reports neither a recovery nor a loss while a shard waits for an operator", ({ expect }) => {
    const failed = { data_lost: range(50, 195).filter((index) => index % 3 === 0) };
    const shards = series({
      pattern: "sharding-replica",
      fault: "wipe",
      failed,
      unreadableWrites: 13,
    });
    expect(toResult(shards)).toMatchObject({
      normalAfterMs: null,
      lostWrites: null,
      note: expect.stringMatching(/13 of 40.*operator/),
    });
    expect(judgeOutage([shards])).toEqual({ failures: [], doubts: [], disturbances: [] });
  });
});

describe("the verdict on an outage", () => {
  it.for([
    ["coordinator-ring", "wipe", true],
    ["quorum-consistency", "wipe", true],
    ["cache-aside", "kill", true],
    ["leaderboard", "hang", true],
    ["bloom-sstable", "reset", true],
    ["cache-aside", "wipe", false],
    ["sharding-replica", "kill", false],
    ["leaderboard", "wipe", false],
  ] as const)(
    "a write that %s loses in a %s is a failure: %s",
    ([pattern, fault, isFailure], { expect }) => {
      const reason = expect.stringContaining("3 of 40 acknowledged writes were lost");
      expect(judgeOutage([series({ pattern, fault, lostWrites: 3 })])).toEqual({
        failures: isFailure ? [{ pattern, reason }] : [],
        doubts: [],
        disturbances: [],
      });
    },
  );

  it.for([
    ["cache-aside", "Redis cache", "wipe", 1],
    ["rate-limiting", "Durable Objects", "wipe", 1],
    ["rate-limiting", "fail-open", "wipe", 0],
    ["sharding-replica", "replica reads", "hang", 0],
  ] as const)(
    "a stale read of %s (%s) in a %s makes %i failures",
    ([pattern, variant, fault, count], { expect }) => {
      const { failures } = judgeOutage([series({ pattern, variant, fault, wrongResults: 1 })]);
      expect(failures).toHaveLength(count);
    },
  );

  it("blames a busy machine for timeouts, but not for lost writes or a missing fault", ({
    expect,
  }) => {
    const flaws = { failed: { deadline: [7] }, lostWrites: 3, hasOccurred: false };
    const { failures, doubts, disturbances } = judgeOutage([series({ ...flaws, lateMs: 400 })]);
    expect(failures).toHaveLength(1);
    expect(doubts).toEqual([expect.stringContaining("was not killed"), ...(disturbances ?? [])]);
    expect(judgeOutage([series(flaws)]).disturbances).toEqual([]);
  });

  it("marks a pass beside other programs, but accepts it if the schedule was kept", ({
    expect,
  }) => {
    const busy = series({ otherProgramsShare: 0.5 });
    expect(toResult(busy).isMachineBusy).toBe(true);
    expect(judgeOutage([busy]).doubts).toEqual([]);
    expect(toResult(series({ otherProgramsShare: 0.05 })).isMachineBusy).toBe(false);
  });

  it("fails stale reads and overlapping leases", ({ expect }) => {
    const lock = series({ pattern: "distributed-lock", fault: "wipe", wrongResults: 2 });
    expect(
      judgeOutage([series({ wrongResults: 4 }), lock]).failures.map(({ reason }) => reason),
    ).toEqual([
      "4 reads missed an acknowledged write when a node was killed",
      "2 leases overlapped or had a fencing token that did not rise when a node came back empty",
    ]);
  });

  it.for<[Partial<OutageSeries>, string]>([
    [{ hasOccurred: false }, "a node was not killed"],
    [{ hasOccurred: false, fault: "hang" }, "a node left no request hanging"],
    [{ hasOccurred: false, fault: "wipe" }, "a node did not come back empty"],
    [{ lateMs: 400 }, "fell 400 ms behind"],
    [{ failed: { deadline: [7] } }, "even before the fault"],
    [{ unreadableWrites: 5 }, "5 acknowledged writes could not be read back"],
  ])("doubts a pass with %j", ([changes, doubt], { expect }) => {
    expect(judgeOutage([series(changes)]).doubts).toEqual([expect.stringContaining(doubt)]);
  });
});
