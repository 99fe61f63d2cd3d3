import { describe, it } from "vitest";
import type { PatternId } from "../../shared/patterns.ts";
import { computeResults, type Results } from "../statistics/results.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { syntheticScenarios } from "../test/synthetic-scenarios.ts";
import { buildGuide, buildGuideForRun, type Guide } from "./guide.ts";

const whole = computeResults(syntheticRun());

const job = ({ jobs }: Guide, id: string) => jobs.find((one) => one.id === id);

const SURVIVORS = ["coordinator-ring", "quorum-consistency"] as const;

/** The results of the two patterns that survive a lost node, in which `slow` takes 50% longer. */
function replicatedRun(
  slow: PatternId,
  outages: Readonly<Partial<Record<PatternId, number>>>,
): Results {
  // The second pattern of a synthetic run is already slower by default.
  const slower = {
    "quorum-consistency": 1 / 1.15,
    [slow]: slow === "quorum-consistency" ? 1.3 : 1.5,
  };
  const results = computeResults(syntheticRun({ patterns: SURVIVORS, slower }));
  const outage = syntheticScenarios(results).outage.flatMap((pass) => {
    const slowestSuccessMs = outages[pass.pattern];
    return slowestSuccessMs === undefined ? [] : { ...pass, slowestSuccessMs };
  });
  return { ...results, scenarios: { ...results.scenarios, outage } };
}

describe("the advice for a job", () => {
  it("exists for every job, and names a pattern designed for it", ({ expect }) => {
    const { jobs } = buildGuide(whole);
    expect(jobs.map(({ need, take }) => [need, take])).toEqual([
      ["rankings", "leaderboard"],
      ["API limits", "rate-limiting"],
      ["logins and carts", "session-store"],
      ["faster database reads", "cache-aside"],
      ["keys that survive the loss of a database", "coordinator-ring"],
      ["one worker at a time", "distributed-lock"],
      ["messages", "line-streams"],
      ["many small writes to sorted keys", "bloom-sstable"],
      ["more data than one Redis holds", "sharding-replica"],
      ["a busy counter, money or limited stock", "bloom-sstable"],
    ]);
  });

  it("mentions what the default deployment lacks, and that the ring's writes can pause", ({
    expect,
  }) => {
    for (const [slow, fast] of [SURVIVORS, SURVIVORS.toReversed()]) {
      if (slow === undefined) continue;
      const advice = job(buildGuide(replicatedRun(slow, {})), "survival");
      expect(advice?.take).toBe(fast);
      expect(advice?.reason).toContain("three independent databases in REDIS_NODES");
      expect(advice?.reason.includes("wait up to a few seconds")).toBe(fast === "coordinator-ring");
    }
  });

  it("follows the outages if they differ, however fast the patterns are", ({ expect }) => {
    const take = (outages: Readonly<Partial<Record<PatternId, number>>>) =>
      job(buildGuide(replicatedRun("quorum-consistency", outages)), "survival");
    const short = take({ "quorum-consistency": 300, "coordinator-ring": 4_200 });
    expect(short?.take).toBe("quorum-consistency");
    expect(short?.instead[0]?.difference).toMatch(
      /^longer outages, faster.* Writes wait up to a few seconds when a leader fails\.$/,
    );
    const flipped = take({ "quorum-consistency": 4_200, "coordinator-ring": 300 });
    expect(flipped?.take).toBe("coordinator-ring");
  });

  it("follows the response times if the outages are similar or were not measured", ({ expect }) => {
    const alike = { "quorum-consistency": 3_000, "coordinator-ring": 4_200 };
    const short = { "quorum-consistency": 550, "coordinator-ring": 260 };
    for (const outages of [alike, short, {}, { "quorum-consistency": 300 }]) {
      for (const [slow, fast] of [SURVIVORS, SURVIVORS.toReversed()]) {
        if (slow === undefined) continue;
        const advice = job(buildGuide(replicatedRun(slow, outages)), "survival");
        expect(advice?.take).toBe(fast);
      }
    }
  });

  it("omits jobs for which nothing was measured, as in a stopped run", ({ expect }) => {
    const run = syntheticRun({ patterns: ["line-streams", "leaderboard"] });
    const sessions = run.sessions.filter(({ pattern }) => pattern === "line-streams");
    const { jobs, reliability } = buildGuideForRun({ ...run, sessions });
    expect(jobs.map(({ id }) => id)).toEqual(["messages"]);
    expect(reliability.map(({ pattern }) => pattern)).toEqual(["line-streams"]);
  });
});

describe("a pattern that failed", () => {
  const guide = buildGuideForRun(syntheticRun({ failing: "quorum-consistency" }));

  it("comes first among the patterns to avoid, and the other nine are ranked", ({ expect }) => {
    expect(guide.avoid[0]).toEqual({
      pattern: "quorum-consistency",
      when: "",
      isFailed: true,
      reason: "99% of the requests failed (status_503)",
    });
    expect(guide.reliability.at(-1)?.pattern).toBe("quorum-consistency");
    expect(guide.reliability.filter(({ rank }) => rank === 1)).toHaveLength(9);
  });

  it("is listed with the load at which it starts to fail, if it handles fewer callers", ({
    expect,
  }) => {
    const perSecond = { value: 640, low: 620, high: 660 };
    const levels = [1, 2, 16].map((callers) => ({
      callers,
      perSecond,
      limitMs: 9,
      holds: true,
      errorRate: callers === 16 ? 0.004 : 0,
    }));
    const { patterns, ...results } = withCapacity({ perSecond, levels });
    const failed = patterns.map((one) => ({
      ...one,
      answers: 1_000,
      wrongAnswers: 4,
      failures: ["4 wrong", "3 wrong"],
      errors: [{ load: "", operation: "", code: "deadline", status: 503, count: 4 }],
    }));
    expect(buildGuide({ ...results, patterns: failed }).avoid).toMatchObject([
      { when: "with 16 or more callers", reason: "0.4% of the requests failed (deadline)" },
    ]);
  });

  it("is replaced if another pattern does the same job", ({ expect }) => {
    expect(job(guide, "survival")?.take).toBe("coordinator-ring");
  });

  it("leaves its job without a recommendation if there is no other pattern", ({ expect }) => {
    const alone = buildGuideForRun(syntheticRun({ failing: "leaderboard" }));
    expect(job(alone, "rankings")).toMatchObject({ take: null, instead: [] });
  });
});

/** The results of a single-pattern run, with its capacity overridden. */
function withCapacity(change: Partial<NonNullable<Results["patterns"][0]["capacity"]>>): Results {
  const results = computeResults(syntheticRun({ patterns: ["leaderboard"] }));
  return {
    ...results,
    patterns: results.patterns.map((one) => ({
      ...one,
      capacity: one.capacity && { ...one.capacity, ...change },
    })),
  };
}

describe("the patterns to avoid under load", () => {
  it("are empty if no pattern degraded", ({ expect }) => {
    expect(buildGuide(whole).avoid).toEqual([]);
  });

  it("include those that lose a fifth of their throughput or return errors beyond their capacity", ({
    expect,
  }) => {
    const perSecond = { value: 640, low: 620, high: 660 };
    const level = { callers: 64, perSecond, limitMs: 2_100, errorRate: 0, holds: false };
    const avoid = (errorRate: number, retainedThroughput: number, high = 600) => {
      const last = {
        ...level,
        errorRate,
        perSecond: { value: 640 * retainedThroughput, low: 1, high },
      };
      return buildGuide(withCapacity({ perSecond, retainedThroughput, levels: [level, last] }))
        .avoid;
    };
    // A loss within the intervals may be chance.
    expect(avoid(0, 0.5, 630)).toEqual([]);
    expect(avoid(0, 0.8)).toEqual([]);
    expect(avoid(0, 0.5)).toMatchObject([
      {
        when: "above 640/s in this test",
        reason: "with 64 callers its rate falls to 50% of its peak",
      },
    ]);
    expect(avoid(0.4, 0.5)).toMatchObject([
      { when: "above 640/s in this test", reason: "errors 40%, P99 2.1 s", isFailed: false },
    ]);
  });

  it("include those that miss the limit with one caller", ({ expect }) => {
    const [one] = buildGuide(withCapacity({ perSecond: null, callers: null })).avoid;
    expect(one?.when).toBe("if you need P99 under 50 ms");
  });
});

describe("alert thresholds", () => {
  it("are derived only from a run against a deployment", ({ expect }) => {
    const results = computeResults(syntheticRun({ isRemote: true }));
    const steady = results.patterns
      .find(({ pattern }) => pattern.id === "leaderboard")
      ?.steady.find(({ part }) => part === 0.7);
    const ofBoard = ({ watch }: Guide) =>
      watch.filter(({ metric }) => metric.includes("leaderboard"));
    expect(ofBoard(buildGuide(results))[0]?.alarm).toBe(
      `above ${Math.round(steady?.perSecond ?? 0)}/s for 5 minutes: 70% of peak throughput`,
    );
    expect(ofBoard(buildGuide(whole))).toEqual([]);
  });

  it("exclude operations that wait for a message or a lock", ({ expect }) => {
    const patterns = ["line-streams", "distributed-lock"] as const;
    const { watch } = buildGuideForRun(syntheticRun({ patterns, isRemote: true }));
    const times = watch.flatMap(({ metric }) => (metric.includes("_seconds") ? [metric] : []));
    expect(times).toContainEqual(
      expect.stringContaining('{pattern="line-streams",operation!~"poll|subscribe"}'),
    );
    expect(times).toContainEqual(
      expect.stringContaining('{pattern="distributed-lock",operation!~"acquire"}'),
    );
  });
});
