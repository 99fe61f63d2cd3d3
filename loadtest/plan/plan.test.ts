import { describe, it } from "vitest";
import type { DiscoveredJourney } from "./discover.ts";
import { DEFAULT_LIMIT } from "./options.ts";
import { type LoadSpec, maxRequestCount, planSessions, sendLoads } from "./plan.ts";

const journeys = (count: number) =>
  Array.from({ length: count }, () => ({ meta: {} }) as DiscoveredJourney);
const options = { tiers: ["light" as const], vus: 2, limit: DEFAULT_LIMIT, repeats: null };

describe("the plan of a run", () => {
  it("uses more repeats for few patterns, unless the requests cost money", ({ expect }) => {
    const planned = (count: number, isRemote: boolean) =>
      planSessions(journeys(count), options, isRemote).length / count;
    expect([planned(3, false), planned(4, false), planned(3, true)]).toEqual([12, 3, 3]);
    expect(planSessions(journeys(2), { ...options, repeats: 4 }, false)).toHaveLength(8);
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
    expect(plan.map(maxRequestCount)).toEqual([9_008, 9_008, 50_000]);
  });
});
