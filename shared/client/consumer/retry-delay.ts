/**
 * @module
 * Decides how long a failed message waits for its next delivery.
 *
 * In a known outage, a handler's calls fail fast instead of retrying until their deadline. A consumer makes up for the
 * time that they skipped, or a short outage would use up all deliveries.
 */
import { asRecord } from "../../kernel/as-record.ts";
import { exponentialDelayMs } from "../../kernel/backoff.ts";
import type { Random } from "../../kernel/time.ts";
import { DEADLINE_MS, REQUEST_TIMEOUT_MS, RETRY_MS_MAX } from "../limits.ts";

/** How many errors are searched for an outage, including causes and the members of an `AggregateError`. */
const ERRORS_MAX = 100;

/** The backoff after a failed delivery: it doubles each time, up to an hour. */
export function retryDelayMs(retryMs: number, deliveries: number): number {
  return Math.round(exponentialDelayMs(deliveries - 1, { firstMs: retryMs, maxMs: RETRY_MS_MAX }));
}

/** For how long the call behind a handler's error would have retried, had it not failed fast. Otherwise 0. */
export function skippedRetriesMs(thrown: unknown): number {
  const found = [thrown];
  for (const error of found) {
    const { name, problem = error, cause, errors } = asRecord(error);
    if (asRecord(problem)["storeDown"] === true) {
      return name === "LockRefused" ? 2 * REQUEST_TIMEOUT_MS : DEADLINE_MS;
    }
    const inner = [cause, errors].flat().filter(Boolean);
    found.push(...inner.slice(0, ERRORS_MAX - found.length));
  }
  return 0;
}

/** The delay of a message whose handler has thrown. Jitter of 1 to 2 spreads out messages that failed together. */
export function redeliveryDelayMs(
  thrown: unknown,
  { deliveries }: { readonly deliveries: number },
  { retryMs, maxDeliveries }: { readonly retryMs: number; readonly maxDeliveries: number },
  random: Random,
): number {
  // No delay follows the last delivery, so it gets its share in advance.
  const outageMs = skippedRetriesMs(thrown) * (deliveries + 1 === maxDeliveries ? 2 : 1);
  const backoffMs = Math.round(retryDelayMs(retryMs, deliveries) * (1 + random()));
  return Math.min(RETRY_MS_MAX, backoffMs + outageMs);
}
