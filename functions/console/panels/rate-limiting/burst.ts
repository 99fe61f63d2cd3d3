/**
 * @module
 * Counts the results of one customer's burst of requests, and checks them against the limit.
 */

/** How many requests a customer sends at once. */
export const REQUESTS = 200;
/** How many requests of a burst are allowed. */
export const LIMIT = 100;
/** The time in which the limiter refills one request. It is longer than a whole burst takes. */
const REFILL_INTERVAL_MS = 18_000;

export const POLICY = {
  algorithm: "gcra",
  limit: LIMIT,
  windowMs: LIMIT * REFILL_INTERVAL_MS,
} as const;
/** What the policy does, in words. */
export const POLICY_DESCRIPTION = `Each customer may send ${LIMIT} requests at once, and then one more every ${REFILL_INTERVAL_MS / 1000} seconds.`;

export interface RequestResult {
  readonly atMs: number;
  /** Null if the check failed. The request may still have been counted. */
  readonly passed: boolean | null;
}

export interface Burst {
  readonly customer: string;
  readonly startedAtMs: number;
  readonly results: readonly RequestResult[];
  /** When the next request will be allowed, as reported by the service after the burst. */
  readonly nextAtMs?: number;
  /** The result of the request that was sent at `nextAtMs`. */
  readonly next?: RequestResult;
}

export function countResults(results: readonly RequestResult[]) {
  const passed = results.filter((one) => one.passed === true).length;
  const refused = results.filter((one) => one.passed === false).length;
  return { passed, refused, unanswered: results.length - passed - refused };
}

/**
 * Checks a burst against the limit:
 *
 * - `too_many`: more requests were allowed than the limit permits.
 * - `too_few`: requests were rejected although the limit was not reached.
 */
export function evaluateBurst(burst: Burst): "exact" | "too_many" | "too_few" {
  const { passed, refused, unanswered } = countResults(burst.results);
  const lastAtMs = burst.results.at(-1)?.atMs ?? burst.startedAtMs;
  const refilled = Math.floor((lastAtMs - burst.startedAtMs) / REFILL_INTERVAL_MS);
  if (passed > LIMIT + refilled) return "too_many";
  return refused > 0 && passed + unanswered < LIMIT ? "too_few" : "exact";
}
