import { assert, describe, it } from "vitest";
import { EDGE_ERROR } from "../protocol/k6-output.ts";
import { sendInTurns, TURN } from "../protocol/tasks.ts";
import { toColumns } from "../run-file/requests.ts";
import type { Load } from "../run-file/schema.ts";
import { computeSustainedRate, meetsLimit } from "../statistics/capacity.ts";
import { computeLoadStats } from "../statistics/load-numbers.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import type { DiscoveredJourney } from "./discover.ts";
import { DEFAULT_LIMIT, readLabOptions } from "./options.ts";
import { type LoadSpec, maxRequestCount, planSessions, sendLoads, toSchedule } from "./plan.ts";

const journeys = (count: number) =>
  Array.from({ length: count }, () => ({ meta: {} }) as DiscoveredJourney);
const options = {
  isQuick: false,
  tiers: ["light" as const],
  vus: 2,
  limit: DEFAULT_LIMIT,
  repeats: null,
};
const isResponse = ({ kind }: { kind: string }) => kind === "response";

describe("the plan of a run", () => {
  it("uses more repeats for few patterns, unless the requests cost money", ({ expect }) => {
    const planned = (count: number, isRemote: boolean) =>
      planSessions(journeys(count), options, isRemote).filter(isResponse).length / count;
    expect([planned(3, false), planned(4, false), planned(3, true)]).toEqual([12, 3, 3]);
    expect(
      planSessions(journeys(2), { ...options, repeats: 4 }, false).filter(isResponse),
    ).toHaveLength(8);
  });

  it("starts the throughput sessions of each repeat with another pattern", ({ expect }) => {
    const four = journeys(4);
    const order = planSessions(four, options, false)
      .filter(({ kind }) => kind === "throughput")
      .map(({ journey }) => four.indexOf(journey));
    expect(order).toEqual([0, 1, 2, 3, 1, 2, 3, 0, 2, 3, 0, 1]);
  });

  it("repeats only the lightest tier, and sends the others last, as one load", async ({
    expect,
  }) => {
    const tiers = ["heavy", "light", "medium"] as const;
    const plan = planSessions(journeys(1), { ...options, tiers, repeats: 2 }, true);
    const wanted: LoadSpec[] = [];
    const requests = { endStepMs: [], durationUs: [], outcome: [], outcomes: [] };
    const none = { tier: null, perSecond: null, part: null, plannedMs: null, startMs: 0, requests };
    for (const session of plan) {
      await sendLoads(async (load) => {
        wanted.push(load);
        return { kind: "capacity", callers: load.callers, ...none };
      }, session);
    }
    expect(wanted.filter(({ kind }) => kind === "response")).toMatchObject([
      { callers: 1, requests: 1_000, tiers: ["light"] },
      { callers: 1, requests: 1_000, tiers: ["light"] },
      { callers: 1, requests: 50_000, tiers: ["medium", "heavy"] },
    ]);
    expect(wanted.at(-1)?.kind).toBe("response");
    expect(plan.map(maxRequestCount)).toEqual([1_100, 10_016, 1_100, 10_016, 55_000]);
  });
});

describe("the search for a sustained rate", () => {
  const [blank] = syntheticRun({ patterns: ["leaderboard"], repeats: 1, plannedMs: 50 }).sessions;

  /** A service with a peak of about 1,000 requests a second, which is too slow above `limitPerSecond`, and in the loads at `stalls`. */
  async function search(limitPerSecond: number, isRemote = false, { stalls = [-1], vus = 2 } = {}) {
    const loads: Load[] = [];
    const plan = planSessions(journeys(1), { ...options, vus }, isRemote).find(
      ({ kind }) => kind === "throughput",
    );
    assert(plan !== undefined && blank !== undefined);
    await sendLoads(
      async ({ kind, callers, requests, perSecond = null, part = null, forMs = 0 }) => {
        const column = (value: number) => Array(kind === "steady" ? requests : 600).fill(value);
        const isStalled = stalls.includes(loads.length);
        const load: Load = {
          ...{ kind: kind === "steady" ? kind : "capacity", callers, perSecond, part },
          ...{ tier: null, plannedMs: forMs, startMs: 0 },
          requests: {
            endStepMs: column(isStalled ? 2 : 1),
            durationUs: column(isStalled || (perSecond ?? 0) > limitPerSecond ? 80_000 : 2_000),
            outcome: column(0),
            outcomes: [{ operation: 0, status: 200, error: null }],
          },
        };
        loads.push(load);
        return load;
      },
      plan,
    );
    const steady = loads.filter(({ kind }) => kind === "steady");
    const sent = loads.reduce((sum, { requests }) => sum + requests.outcome.length, 0);
    assert(sent <= maxRequestCount(plan));
    return {
      steps: steady.map((one) => `${one.part}:${one.plannedMs}`),
      session: { ...blank, loads },
    };
  }

  it("steps down until the limit holds for three seconds", async ({ expect }) => {
    expect((await search(750)).steps).toEqual(["0.7:3000", "0.9:3000", "0.9:3000", "0.5:1000"]);
    expect((await search(300)).steps).toEqual([
      "0.7:3000",
      "0.7:3000",
      "0.9:1000",
      "0.5:3000",
      "0.5:3000",
      "0.35:3000",
      "0.35:3000",
      "0.25:3000",
    ]);
  });

  it.for([
    ["a stall in a level of callers", [1], 900],
    ["a stall in each of two steps", [3, 6], 900],
    ["a pause in every second load", [3, 5], 500],
  ] as const)("counts only pauses that recur: %s", async ([, stalls, rate], { expect }) => {
    const { session } = await search(2_000, false, { stalls: [...stalls], vus: 4 });
    expect(computeSustainedRate([session], DEFAULT_LIMIT)?.perSecond).toBe(rate);
  });

  it("uses only the callers that a rate needs, except against a deployment", async ({ expect }) => {
    const callersAtHalf = async (isRemote: boolean) =>
      (await search(2_000, isRemote, { vus: 64 })).session.loads.find(({ part }) => part === 0.5)
        ?.callers;
    expect([await callersAtHalf(false), await callersAtHalf(true)]).toEqual([29, 64]);
  });

  it("reports the lowest rate of the repeats, and none if one of them had none", async ({
    expect,
  }) => {
    const rateOf = async (...limits: number[]) => {
      const found = await Promise.all(limits.map((limit) => search(limit)));
      return computeSustainedRate(
        found.map(({ session }) => session),
        DEFAULT_LIMIT,
      );
    };
    expect(await rateOf(750, 300)).toEqual({ perSecond: 250, seconds: 3, limitMs: 2 });
    expect(await rateOf(750, 10)).toBeNull();
  });

  it("does not count a load that was cut short to save a deployment's requests", async ({
    expect,
  }) => {
    const { steps, session } = await search(2_000, true);
    expect(steps).toEqual(["0.7:1000", "0.9:1000", "0.5:3000"]);
    expect(computeSustainedRate([session], DEFAULT_LIMIT)?.perSecond).toBe(500);
  });
});

describe("a quick run", () => {
  const planOf = (...args: string[]) =>
    planSessions(journeys(2), readLabOptions(["--quick", ...args]), false, journeys(1)).map(
      ({ kind, tiers }) => `${kind} ${tiers}`,
    );

  it("measures only response times, once unless --repeats is given", ({ expect }) => {
    expect(planOf()).toEqual(["response light", "response light"]);
    expect(planOf("--repeats", "2")).toHaveLength(4);
    expect(planOf("--tier", "all").slice(2)).toEqual(Array(2).fill("response medium,heavy"));
  });

  it("rejects the options of the loads that it leaves out", ({ expect }) => {
    expect(() => planOf("--vus", "8")).toThrow("which --quick leaves out");
    expect(() => planOf("--slo", "p99<5ms")).toThrow("which --quick leaves out");
  });
});

describe("a target that takes 1.2 seconds to respond", () => {
  const RESPONSE_MS = 1_200;
  const level = (errors: string[] = []): Load => ({
    ...{ kind: "capacity", callers: 2, tier: null, perSecond: null, part: null },
    ...{ plannedMs: null, startMs: 0 },
    requests: toColumns(
      Array.from({ length: 20 }, (_, at) => ({
        ...{ endMs: at * RESPONSE_MS, durationUs: RESPONSE_MS * 1_000, operation: 0 },
        ...{ status: at < errors.length ? 502 : 200, error: errors[at] ?? null },
      })),
    ),
  });

  it.for([
    ["remote", 1_000],
    ["local", 143],
  ] as const)(
    "gets a whole tier only if it is a deployment (%s)",
    ([kind, expected], { expect }) => {
      let sent = 0;
      sendInTurns(toSchedule({ kind: "response", callers: 1, requests: 1_000 }, 0, kind), {
        nowMs: () => sent * RESPONSE_MS,
        send() {
          sent += 1;
        },
        ask: (url) => (url.endsWith("last=true") ? TURN.end : 50),
      });
      expect(sent).toBe(expected);
    },
  );

  it("gets every level of callers, with time to connect and for ten responses", async ({
    expect,
  }) => {
    const plan = planSessions(journeys(1), { ...options, vus: 4 }, true)[1];
    assert(plan !== undefined);
    const specs: LoadSpec[] = [];
    const send = async (spec: LoadSpec) => {
      specs.push(spec);
      return level();
    };
    await sendLoads(send, plan, RESPONSE_MS);
    expect(specs.map((spec) => toSchedule(spec, 0, "remote"))).toMatchObject([
      { callers: 2, withinMs: 12_000, leadMs: 4_810 },
      { callers: 4, withinMs: 12_000, leadMs: 4_820 },
    ]);
  });

  it("does not miss the limit because of one error page in a short level", ({ expect }) => {
    const holds = (errors: string[]) =>
      meetsLimit([computeLoadStats(level(errors))], { quantile: 0.99, ms: 2_000 });
    expect([[EDGE_ERROR], [EDGE_ERROR, EDGE_ERROR], ["status_502"]].map(holds)).toEqual([
      true,
      false,
      false,
    ]);
  });
});
