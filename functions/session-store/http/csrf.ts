/**
 * @module
 * Protection against cross-site request forgery (OWASP, "Cross-Site Request Forgery Prevention"): browsers send the
 * cookie automatically, whichever page makes the request. `SameSite=Lax` keeps out pages of other sites; this check
 * also keeps out other origins of the same site.
 *
 * A WebSocket starts with a GET, but CORS does not apply to it, so the page that opens one can read and change whatever
 * the socket can (cross-site WebSocket hijacking).
 */
import { isOriginAllowed } from "../../../shared/config/origins.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import { type CookieContext, cookieValues } from "../cookie.ts";

const SAFE_METHODS = new Set(["GET", "HEAD", "OPTIONS"]);

export interface RequestOrigin {
  readonly method: string;
  readonly url: string;
  readonly header: (name: string) => string | undefined;
}

/** Whether requests with this method change nothing (RFC 9110 section 9.2.1). */
export function isSafeMethod(method: string): boolean {
  return SAFE_METHODS.has(method);
}

/**
 * Whether the request only reads, or comes from the service's own origin or one of `origins`. For a form on a page with
 * `Referrer-Policy: no-referrer`, as Hono's `secureHeaders()` sets it, browsers send the origin `null`, and report in
 * `Sec-Fetch-Site` whether the request is same-origin.
 *
 * A WebSocket upgrade counts as a read only if it has no `Origin` or no session cookie.
 */
export function isTrustedRequest(
  request: RequestOrigin,
  origins: readonly string[],
  getCookieContext: () => CookieContext,
): boolean {
  if (!isSafeMethod(request.method)) return isFromAllowedPage(request, origins);
  if (!isUpgradeFromPage(request) || !hasSessionCookie(request, getCookieContext())) return true;
  return isFromAllowedPage(request, origins) || isFromOwnHost(request);
}

/** Call this before rejecting an untrusted request. A browser does not show the page why its upgrade failed. */
export function logBadUpgrade(request: RequestOrigin): void {
  if (isSafeMethod(request.method)) warnOnce(`session-store: ${BAD_UPGRADE_DETAIL}`);
}

const BAD_UPGRADE_DETAIL =
  "A WebSocket with a session cookie was rejected, because its page has another origin. If the page is yours, or a proxy changes the Host header, list the page's origin in SESSION_ORIGINS or the `origins` option, or admit it with `allowOrigin`.";

function isFromAllowedPage({ url, header }: RequestOrigin, origins: readonly string[]): boolean {
  const origin = header("Origin");
  const isAllowedOrigin =
    origin !== undefined &&
    (origin === parseOrigin(url) || isOriginAllowed(origins, { origin, url }));
  return isAllowedOrigin || header("Sec-Fetch-Site") === "same-origin";
}

function isUpgradeFromPage({ header }: RequestOrigin): boolean {
  return /websocket/i.test(header("Upgrade") ?? "") && header("Origin") !== undefined;
}

function hasSessionCookie({ header }: RequestOrigin, context: CookieContext): boolean {
  return [context, context.hostOnly ?? context].some(
    ({ name }) => cookieValues(header("Cookie"), name).length > 0,
  );
}

/**
 * Stands in for `Sec-Fetch-Site`, which an upgrade may lack. Behind a proxy that terminates TLS, the app's own page is
 * `https:` although the request's URL is `http:`. The reverse is not trusted, because anyone on the network can forge an
 * `http:` page. A page cannot set `Host`.
 */
function isFromOwnHost({ url, header }: RequestOrigin): boolean {
  const { protocol, host } = new URL(url);
  const ownHost = header("Host") ?? host;
  return ["https:", protocol].some((scheme) => header("Origin") === `${scheme}//${ownHost}`);
}

/** Returns the `detail` of the 403 for an upgrade, or for a request without `Origin`, which comes from a test or script. */
export function explainBadOrigin(request: RequestOrigin): { readonly detail?: string } {
  const { url, header } = request;
  if (isUpgradeFromPage(request)) return { detail: BAD_UPGRADE_DETAIL };
  if (header("Origin") !== undefined) return {};
  return {
    detail: `This request changes state, but has no Origin header. Browsers add it automatically. In a test or script, send "Origin: ${parseOrigin(url)}", or "Sec-Fetch-Site: same-origin" if the address varies.`,
  };
}

/** URLs of requests are normalized, so the origin ends at the first slash of the path. */
function parseOrigin(url: string): string {
  return url.slice(0, url.indexOf("/", url.indexOf("://") + 3));
}
