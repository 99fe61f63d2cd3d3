/**
 * @module
 * Formats a pattern's round trips, and the response times that they imply when the stores are far away.
 */
import { ms } from "../statistics/format.ts";
import type { PatternResult, Results } from "../statistics/results.ts";
import {
  estimateRemoteLatenciesMs,
  type RoundTrips,
  STORE_RTTS_MS,
} from "../statistics/round-trips.ts";

const DISTANCES = `${STORE_RTTS_MS.join(" / ")} ms`;

/** Column headings. A deployment's measured times already include the network, so it gets no calculated column. */
export const distanceNames = ({ isDeployment }: Results): string[] =>
  isDeployment ? ["Round trips"] : ["Round trips", `Calculated: stores ${DISTANCES} away`];

/** Returns one value for each column in `distanceNames`, such as `1.20` and `7.7 / 122 ms`. */
export function distanceFigures(results: Results, id: string | null): string[] {
  const result = results.patterns.find(({ pattern }) => pattern.id === id);
  const trips = result?.roundTrips
    ? markLowerBound(result.roundTrips, result.roundTrips.mean.toFixed(2))
    : "–";
  return results.isDeployment ? [trips] : [trips, (result && timesText(result)) ?? "–"];
}

/** `Round trips: 1.20. Calculated: 7.7 / 122 ms with stores 5 / 100 ms away.` */
export function distanceText(results: Results, id: string | null): string {
  const [trips, times] = distanceFigures(results, id);
  const calculated =
    times === undefined ? "" : ` Calculated: ${times} with stores ${DISTANCES} away.`;
  return `Round trips: ${trips}.${calculated}`;
}

export function distanceNote({ patterns, isDeployment }: Results): string {
  const roundTripsNote = patterns.some(({ roundTrips }) => roundTrips?.isLowerBound)
    ? "Round trips: sequential calls to stores per request. This run did not count Durable Objects, hence ≥."
    : "Round trips: sequential calls to stores and Durable Objects per request, measured in a warm Worker, excluding 429s.";
  return isDeployment
    ? roundTripsNote
    : `${roundTripsNote} Calculated, not measured: the mean time plus ${STORE_RTTS_MS.join(" or ")} ms for each round trip.`;
}

function timesText({ response: [lightest], roundTrips }: PatternResult): string | null {
  if (lightest === undefined || roundTrips === null) return null;
  return markLowerBound(
    roundTrips,
    `${estimateRemoteLatenciesMs(lightest.meanMs.value, roundTrips).map(ms).join(" / ")} ms`,
  );
}

const markLowerBound = ({ isLowerBound }: RoundTrips, text: string): string =>
  isLowerBound ? `≥ ${text}` : text;
