import { it } from "vitest";
import { DEFAULT_LIMIT } from "../plan/options.ts";
import { planSessions } from "./sessions.ts";

const journeys = (count: number) =>
  Array.from({ length: count }, () => ({}) as Parameters<typeof planSessions>[0][number]);
const options = { tiers: ["light" as const], vus: 2, limit: DEFAULT_LIMIT, repeats: null };

it("repeats a few patterns more often, unless the requests cost money", ({ expect }) => {
  const planned = (count: number, isLocal: boolean) =>
    planSessions(journeys(count), { ...options, hasWarmup: isLocal }).length / count;
  expect([planned(3, true), planned(4, true), planned(3, false)]).toEqual([12, 3, 3]);
  expect(planSessions(journeys(2), { ...options, repeats: 4, hasWarmup: true })).toHaveLength(8);
});
