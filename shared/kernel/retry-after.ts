/** @module Parses a `Retry-After` header, for webhooks, for `RetryAfterError` and for the client's own retries. */

/** `Date.parse` finds a date in almost any text with a number, so require a time of day, or a day and a year. */
const DATE = /\d:\d\d|\d{4}-\d\d-\d\d|\d\D{1,12}\d{4}/;
/** The one date format of RFC 9110 that names no zone. It means UTC. */
const ASCTIME_DATE = /^[a-z]{3} [a-z]{3} [ \d]\d \d\d:\d\d:\d\d \d{4}$/i;

/**
 * Accepts seconds, an HTTP date, ISO 8601 and the text of a JavaScript `Date`.
 *
 * @returns the milliseconds to wait, 0 if the header is missing or in the past, and NaN if it is not understood
 */
export function parseRetryAfter(header: string | null, nowMs: number): number {
  const text = String(header ?? "").trim();
  if (/^(?:-?\d+(?:\.\d+)?)?$/.test(text)) return Math.max(0, Number(text) * 1_000);
  if (!DATE.test(text)) return Number.NaN;
  // biome-ignore lint/style/noRestrictedGlobals: parsing does not read the clock
  return Math.max(0, Date.parse(ASCTIME_DATE.test(text) ? `${text} GMT` : text) - nowMs);
}
