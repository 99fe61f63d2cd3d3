/**
 * @module
 * Computes 95% confidence intervals. Requests within one repeat are correlated, because they share a process and its
 * pauses. Intervals are therefore derived from the variation between repeats.
 */
import { type LoadStats, mergeDurationsUs, quantileMs, sumBy } from "./load-numbers.ts";
import { hasEnoughSamples, mean } from "./quantile.ts";

/** A measured number with its 95% interval. `low <= value <= high`. */
export interface Estimate {
  readonly value: number;
  readonly low: number;
  readonly high: number;
  /** Set if the interval relies on a typical variation, because only one Worker process was measured. */
  readonly isAssumed?: true;
}

/** Student's t for 95% and 1, 2, 3 … degrees of freedom. */
const STUDENT_T_95 = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23, 2.2, 2.18, 2.16];
const STUDENT_T_95_FALLBACK = 2.12;
const Z_95 = 1.959964;
/** Typical variation between repeats on two shared cores, assumed when there is only one repeat. */
const TYPICAL_DEVIATION = { middle: 0.1, tail: 0.5 } as const;

export const studentT95 = (degrees: number): number =>
  STUDENT_T_95[degrees - 1] ?? STUDENT_T_95_FALLBACK;

/** Converts a logarithm and the half-width of its interval. */
export const estimateFromLog = (log: number, halfWidth: number): Estimate => ({
  value: Math.exp(log),
  low: Math.exp(log - halfWidth),
  high: Math.exp(log + halfWidth),
});

export const assumedEstimate = (log: number, halfWidth: number): Estimate => ({
  ...estimateFromLog(log, halfWidth),
  isAssumed: true,
});

/** Names the kind of these intervals, for a caption. */
export function intervalsText(estimates: readonly Estimate[]): string {
  const assumed = estimates.filter(({ isAssumed }) => isAssumed).length;
  if (assumed === 0) return "95% confidence intervals";
  return `${assumed < estimates.length ? "partly " : ""}assumed 95% intervals`;
}

/**
 * Returns the geometric mean and its interval, because the noise between repeats is multiplicative. Requires at least
 * one value.
 */
export function estimateFromRepeats(
  values: readonly number[],
  typicalDeviation: number = TYPICAL_DEVIATION.middle,
): Estimate {
  if (values.includes(0)) return { value: mean(values), low: 0, high: Math.max(...values) };
  const logs = values.map(Math.log);
  const middle = mean(logs);
  const degrees = logs.length - 1;
  if (degrees === 0) return assumedEstimate(middle, Z_95 * typicalDeviation);
  const error = Math.sqrt(sumBy(logs, (log) => (log - middle) ** 2) / degrees / logs.length);
  return estimateFromLog(middle, studentT95(degrees) * error);
}

/**
 * Estimates a percentile across repeats. If a repeat has too few samples above the percentile, the requests of all
 * repeats are pooled. Returns `null` if there are still too few.
 */
export function percentileMs(
  repeats: readonly Pick<LoadStats, "durationsUs">[],
  fraction: number,
): Estimate | null {
  const values = repeats.map(({ durationsUs }) => quantileMs(durationsUs, fraction));
  const perRepeat = estimateFromRepeats(
    values,
    fraction > 0.9 ? TYPICAL_DEVIATION.tail : TYPICAL_DEVIATION.middle,
  );
  if (repeats.every(({ durationsUs }) => hasEnoughSamples(durationsUs.length, fraction)))
    return perRepeat;
  const all = mergeDurationsUs(repeats);
  if (!hasEnoughSamples(all.length, fraction)) return null;
  const value = quantileMs(all, fraction);
  return { value, low: Math.min(value, perRepeat.low), high: Math.max(value, perRepeat.high) };
}

export type BetterDirection = "higher" | "lower";

export const isSignificantlyBetter = (
  a: Estimate,
  b: Estimate,
  better: BetterDirection,
): boolean => (better === "higher" ? a.low > b.high : a.high < b.low);

/**
 * The Wilson score interval (1927) of a proportion, at 95%. Unlike the normal approximation, it is also valid for 0
 * out of n.
 */
export function proportion(hits: number, count: number): Estimate {
  if (count === 0) return { value: 0, low: 0, high: 1 };
  const z = Z_95;
  const p = hits / count;
  const scale = 1 + z ** 2 / count;
  const centre = (p + z ** 2 / (2 * count)) / scale;
  const halfWidth = (z / scale) * Math.sqrt((p * (1 - p)) / count + z ** 2 / (4 * count ** 2));
  return {
    value: p,
    low: Math.max(0, Math.min(p, centre - halfWidth)),
    high: Math.min(1, centre + halfWidth),
  };
}
