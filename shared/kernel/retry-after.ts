/** @module Parses a `Retry-After` header, for webhooks, for `RetryAfterError` and for the client's own retries. */

/** `Date.parse` finds a date in almost any text with a number, so require a time of day, or a day and a year. */
const DATE = /\d:\d\d|\d{4}-\d\d-\d\d|\d\D{1,12}\d{4}/;
/** A zone's name or offset, or an ISO 8601 date without a time, which always means GMT. */
const ZONE = /GMT|UTC?\b|\b[ECMP][SD]T|Z$|(?: |:\d\d|\.\d{1,9})[+-]\d|^\d{4}-\d\d-\d\d$/i;

/**
 * Accepts seconds, an HTTP date, ISO 8601 and the text of a JavaScript `Date`.
 *
 * @param nowMs the time from which a date is counted. For a response, see {@link responseTimeMs}
 * @returns the milliseconds to wait, 0 if the header is missing or in the past, and NaN if it is not understood
 */
export function parseRetryAfter(header: string | null, nowMs: number): number {
  const text = String(header ?? "").trim();
  if (/^(?:-?\d+(?:\.\d+)?)?$/.test(text)) return Math.max(0, Number(text) * 1_000);
  return Math.max(0, parseDate(text) - nowMs);
}

/** The time of a response by its sender's clock, which may differ from ours. Without a valid `Date` header, `nowMs`. */
export function responseTimeMs(
  headers: { get(name: string): string | null },
  nowMs: number,
): number {
  return parseDate(headers.get("Date") ?? "") || nowMs;
}

/** A date without a zone means GMT, whereas `Date.parse` would use the device's zone. */
function parseDate(text: string): number {
  if (!DATE.test(text)) return Number.NaN;
  const gmt = /\dT\d/i.test(text) ? "Z" : " GMT";
  // biome-ignore lint/style/noRestrictedGlobals: parsing does not read the clock
  return Date.parse(ZONE.test(text) ? text : text + gmt);
}
