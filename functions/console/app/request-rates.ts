/**
 * @module
 * Computes each pattern's request rates from two readings of `/metrics`.
 */
import { PATTERNS } from "../../../shared/patterns.ts";

export interface Traffic {
  readonly perSecond: number;
  readonly errorsPerSecond: number;
  /**
   * The upper bound of the bucket that contains the 95th percentile. Infinite for the last bucket, and null if there
   * were no requests.
   */
  readonly p95Ms: number | null;
}

/** The value of each series, keyed by its name and labels. */
export type Reading = ReadonlyMap<string, number>;

const DURATION_METRIC = "edge_kv_request_duration_seconds";
const P95 = 0.95;

export function readMetrics(text: string): Reading {
  const samples = [...text.matchAll(/^(\w+\{.*\}) (\S+)$/gm)];
  return new Map(samples.map(([, series = "", value]) => [series, Number(value)]));
}

/** @param seconds the time between the two readings */
export function trafficBetween(before: Reading, after: Reading, seconds: number) {
  const increases = [...after].map(([series, value]) => ({
    series,
    by: value - (before.get(series) ?? 0),
  }));
  const computeTraffic = (pattern: string): Traffic => {
    const patternIncreases = increases.filter(({ series }) =>
      series.includes(`pattern="${pattern}"`),
    );
    const sum = (name: string, label = "") =>
      patternIncreases
        .filter(({ series }) => series.startsWith(`${name}{`) && series.includes(label))
        .reduce((all, { by }) => all + by, 0);
    const requests = sum(`${DURATION_METRIC}_count`);
    const bounds = new Set(
      patternIncreases.flatMap(({ series }) => /le="([\d.]+)"/.exec(series)?.[1] ?? []),
    );
    const boundsAboveP95 = [...bounds].filter(
      (le) => sum(`${DURATION_METRIC}_bucket`, `le="${le}"`) >= requests * P95,
    );
    return {
      perSecond: requests / seconds,
      errorsPerSecond: sum("edge_kv_requests_total", 'status="5') / seconds,
      p95Ms: requests > 0 ? Math.min(...boundsAboveP95.map(Number)) * 1000 : null,
    };
  };
  return new Map<string, Traffic>(PATTERNS.map(({ id }) => [id, computeTraffic(id)]));
}
