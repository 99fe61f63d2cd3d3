/** @module Warns if a run could use up a provider's free plan, and finds options for a run that fits. */
import { DAYS_PER_MONTH, METERS, PLANS } from "../../local/cli/costs/prices.ts";
import { formatInteger } from "../statistics/format.ts";
import { sumBy } from "../statistics/load-numbers.ts";
import { recordedPerRequest } from "../statistics/price.ts";
import { estimateCost, type PlannedLoad } from "./cost.ts";
import type { DiscoveredJourney } from "./discover.ts";
import type { LabOptions } from "./options.ts";
import { type PlannedSession, planSessions, toPlannedLoad } from "./plan.ts";

/** The allowances that a run draws on. Cloudflare's are per day, and Upstash's is per month. */
const ALLOWANCES = [
  { provider: "Cloudflare", meter: "workerRequests", per: "day" },
  { provider: "Cloudflare", meter: "objectRequests", per: "day" },
  { provider: "Cloudflare", meter: "rowsWritten", per: "day" },
  { provider: "Upstash", meter: "redisCommands", per: "month" },
] as const;

/** The values of `--vus` to try if not even one pattern fits. */
const FEWER_CALLERS = [8, 1];

function estimateUsage(loads: readonly PlannedLoad[]) {
  const { requests, storeCommands } = estimateCost(loads);
  const recorded = (count: "objectRequests" | "rowsWritten") =>
    sumBy(loads, ({ meta: { pattern: id, operations, overheadRequests }, requests: sent }) => {
      const perRequest = recordedPerRequest({ id, operations: [...operations] }, count);
      return (sent + overheadRequests) * perRequest;
    });
  return {
    workerRequests: requests,
    redisCommands: storeCommands,
    objectRequests: recorded("objectRequests"),
    rowsWritten: recorded("rowsWritten"),
  };
}

/** Returns one phrase for each allowance that the sessions could exceed. */
function exceededAllowances(sessions: readonly PlannedSession[]): string[] {
  const usage = estimateUsage(sessions.map(toPlannedLoad));
  return ALLOWANCES.flatMap(({ provider, meter, per }) => {
    const monthly = PLANS[provider][0].terms[meter]?.included ?? 0;
    const included = per === "day" ? monthly / DAYS_PER_MONTH : monthly;
    return usage[meter] > included
      ? `${formatInteger(usage[meter])} ${METERS[meter].name}, where ${provider} includes ${formatInteger(included)} a ${per}`
      : [];
  });
}

/** Returns the lines of the warning, or none if the sessions fit into the free plans. */
export function freePlanWarning(
  sessions: readonly PlannedSession[],
  options: Pick<LabOptions, "vus" | "limit" | "isQuick">,
): string[] {
  const exceeded = exceededAllowances(sessions);
  if (exceeded.length === 0) return [];
  const smaller = findSmallerRun(sessions, options);
  return [
    "Warning: on a free plan, this run could use up an allowance, after which the deployment rejects requests. It needs up to:",
    ...exceeded.map((phrase) => `  ${phrase}`),
    ...(smaller === null ? [] : [`This fits, if nothing else uses the allowances: ${smaller}`]),
  ];
}

/** Returns the options for one repeat of the light tier, with as many of the patterns as fit. */
function findSmallerRun(
  sessions: readonly PlannedSession[],
  { vus: givenVus, limit, isQuick }: Pick<LabOptions, "vus" | "limit" | "isQuick">,
): string | null {
  const journeysOf = (isSdk: boolean) => [
    ...new Set(sessions.filter((one) => one.isSdk === isSdk).map(({ journey }) => journey)),
  ];
  for (const vus of [givenVus, ...FEWER_CALLERS.filter((fewer) => fewer < givenVus)]) {
    const fits = (journeys: readonly DiscoveredJourney[]) => {
      const sdkJourneys = journeysOf(true).filter((sdk) =>
        journeys.some(({ meta }) => meta.pattern === sdk.meta.pattern),
      );
      const options = { tiers: ["light" as const], repeats: 1, vus, limit, isQuick };
      return exceededAllowances(planSessions(journeys, options, true, sdkJourneys)).length === 0;
    };
    const chosen: DiscoveredJourney[] = [];
    for (const journey of journeysOf(false)) if (fits([...chosen, journey])) chosen.push(journey);
    const names = chosen.map(({ meta }) => meta.pattern).join(",");
    const size = isQuick ? "--quick" : `--tier light --repeats 1 --vus ${vus}`;
    if (chosen.length > 0) return `${size} --pattern ${names}`;
  }
  return null;
}
