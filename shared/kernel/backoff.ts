/** @module Capped backoff. Callers add jitter themselves, from their own random source. */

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

/**
 * Returns a share of the time for which work has been blocked, between `minMs` and `maxMs`. It needs no count of
 * attempts, so extra attempts do not lengthen the delay.
 *
 * @example
 * proportionalDelayMs(8_000, { divisor: 4, minMs: 500, maxMs: 60_000 }); // 2_000
 */
export function proportionalDelayMs(
  blockedMs: number,
  { divisor, minMs, maxMs }: Readonly<Record<"divisor" | "minMs" | "maxMs", number>>,
): number {
  return Math.min(maxMs, Math.max(minMs, blockedMs / divisor));
}
