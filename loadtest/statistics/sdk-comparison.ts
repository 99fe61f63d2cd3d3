/**
 * @module
 * Compares our limiter with `@upstash/ratelimit`, using the sessions that alternated between them.
 */
import type { Load, Run } from "../run-file/schema.ts";
import { type Estimate, estimateFromRepeats, percentileMs } from "./interval.ts";
import { sumBy } from "./load-numbers.ts";
import { meanPerReply } from "./round-trips.ts";

export const SDK_NAME = "@upstash/ratelimit";

/** In the order of the operations in `journeys/sdk/rate-limiting.ts`. */
const LIMITERS = ["rate-limiting", SDK_NAME];

export interface LimiterResult {
  readonly name: string;
  readonly requests: number;
  readonly meanMs: Estimate;
  /** A percentile is `null` if fewer than ten requests were slower. */
  readonly p50Ms: Estimate | null;
  readonly p99Ms: Estimate | null;
  readonly roundTrips: number | null;
}

/** Returns an empty array if the run has no SDK sessions. */
export function compareWithSdk({ sdkSessions = [] }: Run): LimiterResult[] {
  const loads = sdkSessions.flatMap((session) => session.loads);
  return LIMITERS.flatMap((name, operation) => {
    const repeats = loads
      .map((load) => operationDurations(load, operation))
      .filter(({ durationsUs }) => durationsUs.length > 0);
    if (repeats.length === 0) return [];
    const meansMs = repeats.map(
      ({ durationsUs }) => durationsUs.reduce((a, b) => a + b) / durationsUs.length / 1_000,
    );
    return {
      name,
      requests: sumBy(repeats, ({ durationsUs }) => durationsUs.length),
      meanMs: estimateFromRepeats(meansMs),
      p50Ms: percentileMs(repeats, 0.5),
      p99Ms: percentileMs(repeats, 0.99),
      roundTrips: meanPerReply(sdkSessions, "trips", operation),
    };
  });
}

function operationDurations(
  { requests: { durationUs, outcome, outcomes } }: Load,
  operation: number,
) {
  const matchingUs = durationUs.filter(
    (_, index) => outcomes[outcome[index] ?? -1]?.operation === operation,
  );
  return { durationsUs: Float64Array.from(matchingUs).sort() };
}
