/** @module How many network round trips a request waits for, and how long it would take with distant stores. */
import type { Session } from "../run-file/schema.ts";
import { sumBy } from "./load-numbers.ts";
import { mean } from "./quantile.ts";

/** Round-trip times to a store in the Worker's region, and to one on another continent. */
export const STORE_RTTS_MS = [5, 100] as const;

export interface RoundTrips {
  /** Sequential calls to stores and Durable Objects per request. */
  readonly mean: number;
  /** Set if no load reported its round trips, so that calls to Durable Objects are not counted. */
  readonly isLowerBound: boolean;
}

/**
 * Computes the round trips from one pattern's sessions. Uses the lightest tier, as the displayed response time does.
 */
export function computeRoundTrips(sessions: readonly Session[]): RoundTrips | null {
  const loads = sessions
    .flatMap((session) => session.loads)
    .filter(({ kind }) => kind === "response");
  const counted = loads
    .filter(({ tier }) => tier === loads[0]?.tier)
    .flatMap(({ roundTrips }) => roundTrips ?? []);
  if (counted.length > 0) return { mean: mean(counted), isLowerBound: false };
  const trips = meanPerReply(sessions, "trips");
  return trips === null ? null : { mean: trips, isLowerBound: true };
}

/** Averages a count that replies report, for one operation or for all. Returns `null` if no reply reported it. */
export function meanPerReply(
  sessions: readonly Pick<Session, "cost">[],
  count: "trips" | "requests",
  operation?: number,
): number | null {
  const costs = sessions
    .flatMap(({ cost }) => cost)
    .filter((cost) => operation === undefined || cost.operation === operation);
  const replies = sumBy(costs, (cost) => cost.replies);
  return replies === 0 ? null : sumBy(costs, (cost) => cost[count]) / replies;
}

/**
 * Estimates the response time for each of `STORE_RTTS_MS`: the time measured on loopback, plus the distance for each
 * round trip.
 */
export const estimateRemoteLatenciesMs = (loopbackMs: number, roundTrips: RoundTrips): number[] =>
  STORE_RTTS_MS.map((distanceMs) => loopbackMs + roundTrips.mean * distanceMs);
