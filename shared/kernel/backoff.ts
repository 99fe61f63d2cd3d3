/** @module Capped exponential backoff. Callers add jitter themselves, from their own random source. */

/**
 * Limits the exponent to keep the factor finite, because 0 times Infinity is NaN. Any real cap is reached much earlier.
 */
const DOUBLINGS_MAX = 64;

/**
 * Returns `firstMs` for step 0, and twice as much for each further step, up to `maxMs`.
 *
 * @example
 * exponentialDelayMs(3, { firstMs: 100, maxMs: 10_000 }); // 800
 */
export function exponentialDelayMs(
  step: number,
  { firstMs, maxMs }: { readonly firstMs: number; readonly maxMs: number },
): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(step, DOUBLINGS_MAX));
}
