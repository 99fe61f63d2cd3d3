/**
 * @module
 * Schemas for computed durations, which may be fractional, or negative if the target time has just passed.
 */
import * as z from "zod";

/**
 * Limit for negative delays. A target time more than a year in the past is a mistake, such as a timestamp in seconds
 * instead of milliseconds.
 */
const NEGATIVE_DELAY_MS_MAX = 365 * 86_400_000;

/** A duration, rounded up to a whole millisecond. */
export function duration({ min, max }: { readonly min: number; readonly max: number }) {
  return z.number().min(min).max(max).overwrite(Math.ceil);
}

/** A duration for which a negative value means "now". */
export function delay(maxMs: number) {
  return duration({ min: -NEGATIVE_DELAY_MS_MAX, max: maxMs }).overwrite((ms) => Math.max(0, ms));
}
