/**
 * @module
 * Decides how long a failed message waits for its next delivery.
 *
 * In a known outage, a handler's calls fail fast instead of retrying until their deadline. A consumer makes up for the
 * time that they skipped, or a short outage would use up all deliveries.
 */
import { asRecord } from "../../../kernel/as-record.ts";
import { exponentialDelayMs } from "../../../kernel/backoff.ts";
import type { Random } from "../../../kernel/time.ts";
import { DEADLINE_MS, REQUEST_TIMEOUT_MS, RETRY_AFTER_MS_MAX, RETRY_MS_MAX } from "../../limits.ts";
import { nestedErrors } from "../../problem.ts";
import { RetryAfterError } from "./failure.ts";

/** A requested delay grows by up to this fraction, so that a backlog does not return all at once. */
const RETRY_AFTER_JITTER = 0.1;
/** The date formats of RFC 9110, section 5.6.7. Some servers write the zone or the day as in an email. */
const HTTP_DATE =
  /^[a-z]{3,9}, \d\d?[ -][a-z]{3}[ -]\d{2,4} \d\d:\d\d:\d\d (?:GMT|UTC|[+-]\d{4})$/i;
const ASCTIME_DATE = /^[a-z]{3} [a-z]{3} [ \d]\d \d\d:\d\d:\d\d \d{4}$/i;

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

/** Parses milliseconds, or a `Retry-After` header. Returns at most a day, and 0 if the value is invalid or in the past. */
export function parseRetryAfter(value: number | string | null, nowMs: number): number {
  const ms = typeof value === "number" ? value : parseHeader(String(value).trim(), nowMs);
  return ms > 0 ? Math.ceil(Math.min(ms, RETRY_AFTER_MS_MAX)) : 0;
}

function parseHeader(text: string, nowMs: number): number {
  if (/^\d+(?:\.\d+)?$/.test(text)) return Number(text) * 1_000;
  // `Date.parse` finds a date in almost any text with a number, and assumes local time unless it names a zone.
  if (!HTTP_DATE.test(text) && !ASCTIME_DATE.test(text)) return 0;
  // biome-ignore lint/style/noRestrictedGlobals: parsing does not read the clock
  return Date.parse(ASCTIME_DATE.test(text) ? `${text} GMT` : text) - nowMs;
}

/** The delay that a `RetryAfterError` asks for, with jitter. Otherwise 0. */
export function requestedDelayMs(thrown: unknown, nowMs: number, random: Random): number {
  if (!(thrown instanceof RetryAfterError)) return 0;
  const ms = parseRetryAfter(thrown.retryAfter, nowMs);
  return Math.round(ms * (1 + RETRY_AFTER_JITTER * random()));
}
