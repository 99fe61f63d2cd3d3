import { describe, it } from "vitest";
import type { RequestRecord } from "../protocol/k6-output.ts";
import type { Resources, Session } from "../run-file/schema.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { checkResponses, findDisturbances, findDoubts } from "./check-session.ts";

const [session] = syntheticRun({ patterns: ["leaderboard"], repeats: 1 }).sessions;
if (session === undefined || session.resources === null) throw new Error("there is one session");
const good = { ...session, resources: session.resources, isComplete: true, gaps: [] };

const doubts = (change: Partial<typeof good>): readonly string[] =>
  findDoubts({ ...good, ...change });

const withGenerator = (change: Partial<Resources["generator"]>): Partial<typeof good> => ({
  resources: { ...good.resources, generator: { ...good.resources.generator, ...change } },
});

/** Returns the samples with one role's CPU time multiplied. `others` raises only the machine's total. */
function busier(role: "generator" | "others", factor: number): Partial<typeof good> {
  const { processes, machineCpuMs } = good.resources;
  const own = processes.find((one) => one.role === "generator")?.cpuMs ?? [];
  return {
    resources: {
      ...good.resources,
      machineCpuMs: machineCpuMs?.map((ms, place) => ms + (own[place] ?? 0) * (factor - 1)) ?? null,
      processes: processes.map((one) =>
        one.role === role ? { ...one, cpuMs: one.cpuMs.map((ms) => ms * factor) } : one,
      ),
    },
  };
}

const operations = [
  { id: "write", label: "Write", kind: "write" as const, share: 0.5, storeCommands: 1 },
  { id: "read", label: "Read", kind: "read" as const, share: 0.5, storeCommands: 1 },
];

describe("the failures of a pattern", () => {
  const record = (error: string | null): RequestRecord => ({
    index: 0,
    startMs: 0,
    elapsedMs: 1,
    durationUs: 1,
    operation: 0,
    status: 200,
    trips: 1,
    storeRequests: 1,
    objectTrips: 0,
    history: [],
    error,
  });

  const checked = (records: readonly RequestRecord[], findings: Session["findings"] = []) =>
    checkResponses({ records, loads: good.loads, findings, history: [], operations });
  const lost = [{ name: "nothing is lost", checked: 9, violations: ["m-1 is missing", "m-2"] }];

  it("include wrong responses, with their codes, and failed data checks", ({ expect }) => {
    const records = [record(null), record("wrong_score"), record("wrong_score"), record(null)];
    expect(checked(records, lost)).toEqual({
      failures: [
        "errors and wrong responses: 2 of 4 (wrong_score)",
        "check failed: nothing is lost (m-1 is missing)",
      ],
      inconclusive: [],
    });
    expect(checked([record(null)])).toEqual({ failures: [], inconclusive: [] });
  });

  it("exclude requests rejected under many callers, which make the data checks inconclusive", ({
    expect,
  }) => {
    const refused = { ...record("too_many_requests"), status: 503 };
    expect(checked([record(null), refused], lost)).toEqual({
      failures: [],
      inconclusive: [
        expect.stringMatching(
          /^1 requests were rejected, so this check is inconclusive.*nothing is lost/,
        ),
      ],
    });
    const history = [{ name: "no read is stale", checked: 1, violations: ["key k"] }];
    const { loads } = good;
    const both = checkResponses({ records: [refused], loads, findings: lost, history, operations });
    expect(both.failures).toEqual(["check failed: no read is stale (key k)"]);
  });

  it("include lost data if only reads were rejected, and wrong responses with any status", ({
    expect,
  }) => {
    const read = { ...record("deadline"), status: 504, operation: 1 };
    expect(checked([read], lost).failures).toEqual([
      "check failed: nothing is lost (m-1 is missing)",
    ]);
    const early = { ...record("refused_early"), status: 429 };
    expect(checked([early]).failures).toEqual([
      "errors and wrong responses: 1 of 1 (refused_early)",
    ]);
  });

  it("include requests that are rejected under a single caller", ({ expect }) => {
    const loads = good.loads.map((load) => ({
      ...load,
      requests: {
        ...load.requests,
        outcomes: load.requests.outcomes.map((one) => ({ ...one, status: 503, error: "deadline" })),
      },
    }));
    const { failures } = checkResponses({
      records: [],
      loads,
      findings: [],
      history: [],
      operations,
    });
    expect(failures).toEqual([
      "rejected or unanswered with a single caller: 1,000 of 1,000 (deadline)",
    ]);
  });
});

describe("doubts about a measurement", () => {
  it("do not arise if nothing disturbed it", ({ expect }) => {
    expect(findDoubts(good)).toEqual([]);
    expect(findDisturbances(good)).toEqual([]);
  });

  it("arise if other programs use the CPU, however busy the stack itself is", ({ expect }) => {
    expect(doubts(busier("others", 3)).join()).toMatch(
      /^other programs or virtual machines used \d\d% of the CPU/,
    );
    expect(doubts(busier("generator", 1.2))).toEqual([]);
  });

  it("arise if the load generator did not finish, or the data was not verified", ({ expect }) => {
    expect(doubts({ isComplete: false })).toEqual(["the load generator did not finish"]);
    expect(doubts({ findings: [] })).toEqual(["the stored data was not verified after the load"]);
  });

  it("arise if the load generator ran out of CPU with a single caller, including because of its own limit", ({
    expect,
  }) => {
    const limits = { machineCpus: 8, allowedCpus: 0.02, limitedBy: "a cgroup quota" };
    expect(doubts(withGenerator({ limits })).join()).toMatch(
      /the load generator was the bottleneck for a single caller: .* of the 0.02 CPUs .* \(limited by a cgroup quota\)/,
    );
  });

  it("arise if the load generator was stopped, throttled, or limited to busy CPUs", ({
    expect,
  }) => {
    expect(doubts(withGenerator({ stoppedSamples: 2 }))).toEqual([
      "the load generator was slowed down: it was suspended by a signal in 2 samples",
    ]);
    expect(doubts(withGenerator({ throttledMs: 2_000 }))).toEqual([
      "the load generator was slowed down: a cgroup quota throttled it for 2000 ms",
    ]);
    const limits = { machineCpus: 8, allowedCpus: 4, limitedBy: "CPU affinity" };
    expect(doubts(withGenerator({ limits, allowedCpusBusy: 0.99 })).join()).toMatch(
      /may use only 4 of 8 CPUs \(limited by CPU affinity\), and these were 99% busy/,
    );
    expect(doubts(withGenerator({ limits, allowedCpusBusy: 0.5 }))).toEqual([]);
  });

  it("arise if the caller spent too much time between its requests", ({ expect }) => {
    const loads = good.loads.map((load) => ({
      ...load,
      requests: {
        ...load.requests,
        durationUs: load.requests.durationUs.map((us) => Math.round(us / 4)),
      },
    }));
    expect(doubts({ loads })[0]).toMatch(
      /^the load generator was too slow: its caller spent \d+% of the time/,
    );
    // A service that responds in 0.3 ms, with equally long pauses between requests.
    const [fast] = syntheticRun({ patterns: ["leaderboard"], meanMs: 0.6, plannedMs: 50 }).sessions;
    const alone = (fast?.loads ?? []).slice(0, 1).map(({ requests, ...load }) => ({
      ...load,
      requests: { ...requests, durationUs: requests.durationUs.map(() => 300) },
    }));
    expect(doubts({ loads: alone }).join()).not.toContain("too slow");
  });

  it("arise if samples have a gap, do not cover the loads, or are missing", ({ expect }) => {
    expect(findDoubts({ ...good, resources: null })).toEqual(["CPU and memory were not sampled"]);
    const moved = (change: (timeMs: number) => number) => ({
      resources: { ...good.resources, timesMs: good.resources.timesMs.map(change) },
    });
    const early = doubts(moved((timeMs) => (timeMs < 0 ? timeMs : timeMs / 2)));
    expect(early).toContain("CPU and memory were not sampled for every load");
    const gap = doubts(moved((timeMs) => (timeMs > 3_000 ? timeMs + 1_500 : timeMs)));
    expect(gap.join()).toMatch(/CPU and memory were not sampled for \d{4} ms/);
    expect(doubts({ resources: { ...good.resources, processes: [] } })).toContain(
      "CPU and memory of the load generator were not sampled",
    );
  });
});
