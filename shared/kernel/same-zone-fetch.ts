/**
 * @module
 * Recognizes Cloudflare's error 1042: a Worker's `fetch` cannot reach another Worker in the same zone or `workers.dev`
 * account. The `fetch` resolves, usually with status 404, so only the body distinguishes this error from a response of
 * the other Worker.
 */

/** The plain-text, JSON and HTML forms of Cloudflare's error pages. */
const ERROR_1042 = /^error code: 1042\b|"error_code":\s*1042\b|class="cf-error-code">1042</;

/** Cloudflare sends the same code for a `workers.dev` address without a Worker, hence the last sentence. */
export const SAME_ZONE_ADVICE =
  "Cloudflare error 1042: a Worker cannot fetch another Worker of the same zone or workers.dev account. " +
  'Add "global_fetch_strictly_public" to compatibility_flags of the calling Worker, or use a service binding. ' +
  "Otherwise, check that a Worker is deployed at this address.";

/** @param body the body of a non-2xx response, or a prefix of it */
export function isSameZoneError(body: string): boolean {
  return ERROR_1042.test(body);
}
