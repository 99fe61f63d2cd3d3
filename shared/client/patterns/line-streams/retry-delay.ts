/**
 * @module
 * Decides how long a failed message waits for its next delivery.
 *
 * In a known outage, a handler's calls fail fast instead of retrying until their deadline. A consumer makes up for the
 * time that they skipped, or a short outage would use up all deliveries.
 */
import { asRecord } from "../../../kernel/as-record.ts";
import { exponentialDelayMs } from "../../../kernel/backoff.ts";
import { parseRetryAfter } from "../../../kernel/retry-after.ts";
import type { Random } from "../../../kernel/time.ts";
import { warnOnce } from "../../../kernel/warnings.ts";
import { DEADLINE_MS, REQUEST_TIMEOUT_MS, RETRY_AFTER_MS_MAX, RETRY_MS_MAX } from "../../limits.ts";
import { nestedErrors } from "../../problem.ts";
import { RetryAfterError } from "./failure.ts";

/** A requested delay grows by up to this fraction, so that a backlog does not return all at once. */
export const RETRY_AFTER_JITTER = 0.1;

/** The backoff after a failed delivery: it doubles each time, up to an hour. */
export function retryDelayMs(retryMs: number, deliveries: number): number {
  return Math.round(exponentialDelayMs(deliveries - 1, { firstMs: retryMs, maxMs: RETRY_MS_MAX }));
}

/** For how long the call behind a handler's error would have retried, had it not failed fast. Otherwise 0. */
export function skippedRetriesMs(thrown: unknown): number {
  for (const error of nestedErrors(thrown)) {
    const { name, problem = error } = error;
    if (asRecord(problem)["storeDown"] === true) {
      return name === "LockRefused" ? 2 * REQUEST_TIMEOUT_MS : DEADLINE_MS;
    }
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

/**
 * Converts milliseconds or a `Retry-After` header to a delay of at most a day. Returns 0 if the value is missing or in
 * the past, and also, with a warning, if it is not understood.
 *
 * @param source begins the warning
 */
export function toRetryAfterMs(
  value: number | string | null,
  nowMs: number,
  source: string,
): number {
  const ms = typeof value === "number" ? value : parseRetryAfter(value, nowMs);
  if (Number.isNaN(ms)) warnOnce(`${source} is neither a number nor a date, so it is ignored.`);
  return ms > 0 ? Math.ceil(Math.min(ms, RETRY_AFTER_MS_MAX)) : 0;
}

/** The delay that a `RetryAfterError` asks for, with jitter. Otherwise 0. */
export function requestedDelayMs(thrown: unknown, nowMs: number, random: Random): number {
  if (!(thrown instanceof RetryAfterError)) return 0;
  const ms = toRetryAfterMs(thrown.retryAfter, nowMs, "The delay of a RetryAfterError");
  return Math.round(ms * (1 + RETRY_AFTER_JITTER * random()));
}
