/**
 * @module
 * Nearest-rank quantiles: the smallest measured value that is greater than or equal to at least the fraction `p` of all
 * values. The result is never interpolated.
 */

/** A quantile is shown only if at least this many values are higher. */
const TAIL_SAMPLES_MIN = 10;

export function hasEnoughSamples(count: number, p: number): boolean {
  // Round away floating-point error: 1 - 0.9, for example, is slightly less than 0.1.
  return Math.round(count * (1 - p) * 1e6) / 1e6 >= TAIL_SAMPLES_MIN;
}

/** Returns the quantile `p` (0 < p <= 1). The values must be in ascending order, and there must be at least one. */
export function quantile(ascending: ArrayLike<number>, p: number): number {
  const rank = Math.ceil(Math.round(ascending.length * p * 1e6) / 1e6);
  const value = ascending[Math.min(ascending.length, Math.max(1, rank)) - 1];
  if (value === undefined)
    throw new RangeError("Cannot compute a quantile of an empty list. Pass at least one value.");
  return value;
}

export const ascending = (values: readonly number[]): Float64Array =>
  Float64Array.from(values).sort();

export function mean(values: readonly number[] | Float64Array): number {
  if (values.length === 0)
    throw new RangeError("Cannot compute the mean of an empty list. Pass at least one value.");
  let sum = 0;
  for (const value of values) sum += value;
  return sum / values.length;
}

export function median(values: readonly number[]): number {
  const sorted = ascending(values);
  const middle = sorted.length >> 1;
  const upper = sorted[middle];
  if (upper === undefined)
    throw new RangeError("Cannot compute the median of an empty list. Pass at least one value.");
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? upper) + upper) / 2;
}
