import { describe, it } from "vitest";
import { discoverJourneys } from "../plan/discover.ts";
import type { Load, Run } from "../run-file/schema.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { usdPerMillion } from "./price.ts";
import { computeResults } from "./results.ts";

const patterns = ["coordinator-ring", "leaderboard"] as const;
const run = syntheticRun({ patterns });

/** Returns the run with its loads modified. */
const withLoads = (whole: Run, change: (load: Load) => Load): Run => ({
  ...whole,
  sessions: whole.sessions.map((session) => ({ ...session, loads: session.loads.map(change) })),
});

describe("results", () => {
  it("are the same for the same run", ({ expect }) => {
    expect(computeResults(run)).toEqual(computeResults(structuredClone(run)));
  });

  it("report the capacity below the first level that misses the limit", ({ expect }) => {
    const [ring] = computeResults(run).patterns;
    const capacity = ring?.capacity;
    expect(capacity?.levels.map(({ callers, holds }) => [callers, holds])).toEqual([
      ...[1, 2, 4, 8, 16].map((callers) => [callers, true]),
      ...[32, 64].map((callers) => [callers, false]),
    ]);
    expect(capacity).toMatchObject({ callers: 16, bottleneck: "the Worker's CPU" });
    expect(capacity?.perSecond).toEqual(capacity?.levels[4]?.perSecond);

    const strict = computeResults({ ...run, limit: { quantile: 0.99, ms: 2 } }).patterns[0]
      ?.capacity;
    expect(strict).toMatchObject({ perSecond: null, callers: null });
  });

  it("count only responses within the planned time towards throughput", ({ expect }) => {
    const late = withLoads(run, (load) => {
      if (load.kind !== "capacity") return load;
      const { endStepMs, durationUs, outcome, outcomes } = load.requests;
      const requests = {
        endStepMs: [...endStepMs, 5_000],
        durationUs: [...durationUs, 1],
        outcome: [...outcome, 0],
        outcomes,
      };
      return { ...load, requests };
    });
    const rates = (one: Run) =>
      computeResults(one).patterns[0]?.capacity?.levels.map(({ perSecond }) => perSecond.value);
    // One more response shifts the median, and with it the start of the counted window.
    expect(rates(late)).toEqual(rates(run)?.map((rate) => expect.closeTo(rate, 1)));
  });

  it("take lighter tiers from the start of one long load, and count its responses once", ({
    expect,
  }) => {
    const heavy = syntheticRun({ patterns: ["leaderboard"], tiers: ["heavy"], repeats: 1 });
    const long = withLoads(heavy, (load) => {
      if (load.tier === null) return load;
      const durationUs = load.requests.durationUs.map((_, at) => (at < 1_000 ? 1_000 : 2_000));
      return {
        ...load,
        firstTiers: ["light", "medium"],
        requests: { ...load.requests, durationUs },
      };
    });
    const [result] = computeResults(long).patterns;
    expect(result?.response.map((one) => [one.tier, one.requests, one.meanMs.value])).toEqual([
      ["light", 1_000, expect.closeTo(1)],
      ["medium", 10_000, expect.closeTo(1.9)],
      ["heavy", 50_000, expect.closeTo(1.98)],
    ]);
    expect(result?.answers).toBe(computeResults(heavy).trust.answers);
  });

  it("show a failing pattern without affecting the others", ({ expect }) => {
    const [ring, board] = computeResults(
      syntheticRun({ patterns, failing: "leaderboard" }),
    ).patterns;
    expect(ring).toMatchObject({ wrongAnswers: 0, errors: [], failures: [] });
    expect(ring?.capacity?.callers).toBe(16);
    expect(board?.failures).toEqual(["99% of the requests failed (status_503)"]);
    expect(board?.capacity).toMatchObject({ perSecond: null });
    expect(board?.response[0]?.errorRate).toBeCloseTo(0.99, 2);
    expect(board?.errors.find(({ load }) => load.includes("caller"))).toMatchObject({
      load: "1,000 requests, 1 caller",
      code: "status_503",
      status: 503,
    });
  });

  it("report whether they can be trusted", ({ expect }) => {
    expect(computeResults(run).trust).toMatchObject({
      isTrustworthy: true,
      repeats: 3,
      doubts: [],
    });
    const disturbed = computeResults(syntheticRun({ patterns, disturbed: "leaderboard" })).trust;
    expect(disturbed.isTrustworthy).toBe(false);
    expect(disturbed.otherProgramsShare).toBeGreaterThan(
      computeResults(run).trust.otherProgramsShare ?? 1,
    );
    const discarded = [{ step: 0, name: "leaderboard, repeat 1", part: 0, reason: "busy" }];
    expect(computeResults({ ...run, discarded }).trust.discarded).toEqual([
      "leaderboard, repeat 1: busy",
    ]);
    const reasons = ["The run was stopped before all patterns were measured."];
    const stopped = computeResults({ ...run, verdict: { valid: false, reasons } }).trust;
    expect(stopped).toMatchObject({ isTrustworthy: false, doubts: reasons });
  });

  it("name the load generator, the store or another program as the bottleneck", ({ expect }) => {
    const bottleneckWith = (role: string, factor: number, machineFactor = 1) => {
      const busy = {
        ...run,
        sessions: run.sessions.map((session) => ({
          ...session,
          resources: session.resources && {
            ...session.resources,
            machineCpuMs: session.resources.machineCpuMs?.map((ms) => ms * machineFactor) ?? null,
            processes: session.resources.processes.map((one) => ({
              ...one,
              cpuMs: one.cpuMs.map((ms) => ms * (one.role === role ? factor : 0.1)),
            })),
          },
        })),
      };
      return computeResults(busy).patterns[0]?.capacity?.bottleneck;
    };
    expect(bottleneckWith("generator", 13)).toBe("the load generator");
    expect(bottleneckWith("redis", 24)).toBe("a store's CPU");
    expect(bottleneckWith("lab", 1, 3)).toBe("other programs on the machine");
    // Other programs run, but the machine is not saturated.
    expect(bottleneckWith("lab", 1)).toBeNull();
  });

  it("have a price for every operation of the journeys", async ({ expect }) => {
    for (const { meta } of await discoverJourneys()) {
      const usd = usdPerMillion({ id: meta.pattern, operations: [...meta.operations] }, [], 5);
      expect(usd, meta.pattern).toBeGreaterThan(0.3);
    }
  });

  it("include Durable Object duration in the price", ({ expect }) => {
    const operations = [{ id: "read", label: "Read", kind: "read" as const, share: 1 }];
    const price = (ms: number) => usdPerMillion({ id: "bloom-sstable", operations }, [], ms) ?? 0;
    // A million seconds of 128 MB, for 12.50 dollars a million GB-seconds.
    expect(price(1_000) - price(0)).toBeCloseTo(1.6, 9);
  });

  it("price Redis by the commands counted in the run, or else by the responses' cost headers", ({
    expect,
  }) => {
    const price = (one: Run) => computeResults(one).patterns[0]?.usdPerMillion;
    // 0.3 for the Worker, and 8 commands for each request.
    expect(price(run)).toBeCloseTo(16.3, 1);
    const remote = (id: "sharding-replica" | "coordinator-ring") =>
      price(syntheticRun({ patterns: [id], isRemote: true }));
    // 0.8 reads of 1 store request with 3 commands, and 0.2 writes of 2 with 7 each.
    expect(remote("sharding-replica")).toBeCloseTo(0.3 + 4.8 + 5.6, 1);
    // 0.8 reads with 6 commands and 0.2 writes with 16, however many requests carried them.
    expect(remote("coordinator-ring")).toBeCloseTo(0.3 + 9.6 + 6.4, 1);
  });
});
