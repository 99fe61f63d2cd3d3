/**
 * @module
 * Allowlists of origins (RFC 6454).
 *
 * The entry `localhost` matches any loopback origin, on any port. It applies only when the service itself runs on a
 * loopback address, so it has no effect on a deployed Worker.
 */
import { asRecord } from "../kernel/as-record.ts";

export const LOCALHOST = "localhost";

/**
 * Matches a loopback origin, or a URL that starts with one. Request URLs are normalized, so a regular expression
 * suffices.
 */
const LOOPBACK_URL = /^https?:\/\/(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?(?:\/|$)/;

/** Whether the list allows a page from `origin` to call `url`. */
export function isOriginAllowed(
  origins: readonly string[],
  { origin, url }: { readonly origin: string; readonly url: string },
): boolean {
  if (origins.includes(origin)) return true;
  return origins.includes(LOCALHOST) && LOOPBACK_URL.test(origin) && LOOPBACK_URL.test(url);
}

export function isLoopbackUrl(url: string): boolean {
  return LOOPBACK_URL.test(url);
}

/** Splits a list at commas and spaces, and normalizes each origin. */
export function parseOrigins(text: string): string[] {
  return text
    .split(/[\s,]+/)
    .filter((entry) => entry !== "")
    .map(normalizeOrigin);
}

/** False for a wildcard, as in `https://*.shop.example`, which is a valid URL but would match no page. */
export function isOrigin(text: string): boolean {
  if (text.includes("*")) return false;
  return text === LOCALHOST || (URL.canParse(text) && new URL(text).origin === text);
}

/**
 * Returns the origin as browsers send it: in lowercase, without a trailing slash. Any other text is returned unchanged.
 */
function normalizeOrigin(text: string): string {
  if (!URL.canParse(text)) return text;
  const { origin, href } = new URL(text);
  return href === `${origin}/` ? origin : text;
}

/**
 * Whether session cookies also work over plain HTTP on the local network. The local stack enables this for development.
 */
export function allowsLanHttp(env: unknown): boolean {
  return String(asRecord(env)["SESSION_LAN_HTTP"]) === "true";
}
