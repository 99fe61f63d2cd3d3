/**
 * @module
 * Protection against cross-site request forgery (OWASP, "Cross-Site Request Forgery Prevention"): browsers send the
 * cookie automatically, whichever page makes the request. `SameSite=Lax` keeps out pages of other sites; this check
 * also keeps out other origins of the same site.
 */
import { isListed } from "../../../shared/config/origins.ts";

const SAFE = new Set(["GET", "HEAD", "OPTIONS"]);

export interface RequestOrigin {
  readonly method: string;
  readonly url: string;
  readonly header: (name: "Origin" | "Sec-Fetch-Site") => string | undefined;
}

/** Whether requests with this method change nothing (RFC 9110 section 9.2.1). */
export function isSafe(method: string): boolean {
  return SAFE.has(method);
}

/**
 * Whether the request only reads, or comes from the service's own origin or one of `origins`. For a form on a page with
 * `Referrer-Policy: no-referrer`, as Hono's `secureHeaders()` sets it, browsers send the origin `null`, and report in
 * `Sec-Fetch-Site` whether the request is same-origin.
 */
export function isTrusted(
  { method, url, header }: RequestOrigin,
  origins: readonly string[],
): boolean {
  if (isSafe(method)) return true;
  const origin = header("Origin");
  const isKnown =
    origin !== undefined && (origin === originOf(url) || isListed(origins, { origin, url }));
  return isKnown || header("Sec-Fetch-Site") === "same-origin";
}

/** URLs of requests are normalized, so the origin ends at the first slash of the path. */
function originOf(url: string): string {
  return url.slice(0, url.indexOf("/", url.indexOf("://") + 3));
}
