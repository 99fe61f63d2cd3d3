/**
 * @module
 * Formats a pattern's round trips, and its response time when the stores are far away. That time is measured if the run
 * has the distance scenario, and otherwise calculated from the round trips.
 */
import { ms, timeText } from "../statistics/format.ts";
import type { PatternResult, Results } from "../statistics/results.ts";
import {
  estimateRemoteLatenciesMs,
  type RoundTrips,
  STORE_RTTS_MS,
} from "../statistics/round-trips.ts";

const DISTANCES = `${STORE_RTTS_MS.join(" / ")} ms`;

/** Column headings. A deployment's measured times already include the network, so it gets no calculated column. */
export function distanceNames({ isDeployment, scenarios: { distance } }: Results): string[] {
  if (isDeployment) return ["Round trips"];
  const [measured] = distance;
  return [
    "Round trips",
    measured ? `Stores ${measured.delayMs} ms away` : `Calculated: stores ${DISTANCES} away`,
  ];
}

/** Returns one value for each column in `distanceNames`, such as `1.20` and `7.7 / 122 ms`. */
export function distanceFigures(results: Results, id: string | null): string[] {
  const result = results.patterns.find(({ pattern }) => pattern.id === id);
  const trips = result?.roundTrips
    ? markLowerBound(result.roundTrips, result.roundTrips.mean.toFixed(2))
    : "–";
  const { distance } = results.scenarios;
  if (distance.length > 0) {
    const measured = distance.find(({ pattern }) => pattern === id);
    return [trips, measured && !measured.isMachineBusy ? timeText(measured.far.meanMs.value) : "–"];
  }
  return results.isDeployment ? [trips] : [trips, (result && timesText(result)) ?? "–"];
}

/** `Round trips: 1.20. Calculated: 7.7 / 122 ms with stores 5 / 100 ms away.` */
export function distanceText(results: Results, id: string | null): string {
  const [trips, times] = distanceFigures(results, id);
  if (results.scenarios.distance.length > 0)
    return `Round trips: ${trips}. ${distanceNames(results)[1]}: ${times}.`;
  const calculated =
    times === undefined ? "" : ` Calculated: ${times} with stores ${DISTANCES} away.`;
  return `Round trips: ${trips}.${calculated}`;
}

export function distanceNote({ patterns, isDeployment, scenarios }: Results): string {
  const roundTripsNote = patterns.some(({ roundTrips }) => roundTrips?.isLowerBound)
    ? "Round trips: sequential calls to stores per request. This run did not count Durable Objects, hence ≥."
    : "Round trips: sequential calls to stores and Durable Objects per request, measured in a warm Worker, excluding 429s.";
  if (scenarios.distance.length > 0)
    return `${roundTripsNote} Times with distant stores are measured, for the key-value patterns on the ring's workload.`;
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
