/**
 * @module
 * The per-request state that `session()` and `signIn()` share: which origins may use the cookie, the current session,
 * and the cookie and cache headers of the response.
 */
import type { Context } from "hono";
import { allowsLanHttp, parseOrigins } from "../../../shared/config/origins.ts";
import { readCookieDomain } from "../../../shared/config/session-settings.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { writableHeaders } from "../../http/hono/response-headers.ts";
import type { SessionAccess } from "../context.ts";
import {
  type CookieContext,
  findSessionCookie,
  type SessionCookie,
  verifyCookie,
} from "../cookie.ts";
import type { CurrentSession } from "../current-session.ts";
import { isTrustedRequest } from "./csrf.ts";
import { cookieContextFor, cookieHeaders } from "./domain-cookie.ts";
import { envOrigins } from "./env-context.ts";

/** The session of each request that has passed through `session()`, or null if it has none. */
export const currentSessions: WeakMap<Context, CurrentSession | null> = /* @__PURE__ */ isolateWide(
  "current-sessions@1",
  () => new WeakMap(),
);

export function setCurrentSession(c: Context, current: CurrentSession | null): void {
  // If there is no session, also hide any that an outer `session()` with other stores has found.
  if (current !== null || currentSessions.get(c)) c.set("session", current ?? undefined);
  currentSessions.set(c, current);
}

/** The `origins` of the `session()` that has admitted a request. */
export const admittedOrigins: WeakMap<Context, Origins | undefined> = /* @__PURE__ */ isolateWide(
  "admitted-origins@1",
  () => new WeakMap(),
);

/** The cookie of the session that a sign-in has created during each request, as the browser will send it. */
export const createdSessions: WeakMap<Context, string> = /* @__PURE__ */ isolateWide(
  "created-sessions@1",
  () => new WeakMap(),
);

type Origins = readonly string[] | string;

/**
 * Whether the request is read-only, or comes from the app's own origin or one of `origins`. The list is normalized
 * first, because a JavaScript app may pass a single string, in which `includes` would match substrings, or an undefined
 * entry from an unset variable.
 *
 * @param origins default: `SESSION_ORIGINS`
 */
export function isFromTrustedOrigin(
  c: Context,
  origins: Origins = envOrigins(c.env ?? {}),
): boolean {
  const { method, url } = c.req;
  const allowedOrigins = [origins].flat().flatMap((origin) => parseOrigins(origin ?? ""));
  return isTrustedRequest({ method, url, header: (name) => c.req.header(name) }, allowedOrigins);
}

export function requestCookieContext(c: Context): CookieContext {
  return cookieContextFor(c.req.url, {
    allowsLanHttp: allowsLanHttp(c.env),
    cookieDomain: readCookieDomain(c.env),
  });
}

/** Returns the session cookie that applies to this request, or null if there is no valid one. */
export function presentedCookie(c: Context, context: SessionAccess): SessionCookie | null {
  const created = createdSessions.get(c);
  if (created !== undefined) return verifyCookie(created, context);
  return findSessionCookie(c.req.header("Cookie"), requestCookieContext(c), (text) =>
    verifyCookie(text, context),
  );
}

/**
 * Sets the session cookie on the response, replacing any that was set earlier.
 *
 * @param text the value of the `Set-Cookie` header
 */
export function sendCookie(c: Context, text: string): void {
  const otherCookies = c.res.headers
    .getSetCookie()
    .filter((cookieHeader) => !isSessionCookie(c, cookieHeader));
  const sessionCookies = cookieHeaders(text, requestCookieContext(c), c.req.header("Cookie"));
  c.header("Set-Cookie", undefined);
  // `c.header` has made the headers writable, even if the route returned its own Response.
  for (const cookieHeader of [...otherCookies, ...sessionCookies])
    c.res.headers.append("Set-Cookie", cookieHeader);
}

/** Whether the response already sets or deletes the session cookie. */
export function sendsCookie(c: Context): boolean {
  return c.res.headers.getSetCookie().some((cookieHeader) => isSessionCookie(c, cookieHeader));
}

function isSessionCookie(c: Context, cookie: string): boolean {
  const { name, hostOnly } = requestCookieContext(c);
  return cookie.startsWith(`${name}=`) || cookie.startsWith(`${hostOnly?.name ?? name}=`);
}

const VARIES_BY_COOKIE = /(?:^|,)\s*(?:cookie|\*)\s*(?:,|$)/i;
const PRIVATE_CACHE_CONTROL = /\b(?:private|no-store)\b/i;
/** Headers that override `Cache-Control` for a CDN. */
const CDN_CACHE_HEADERS = /^(?:.+-cache|surrogate)-control$/;

/**
 * Makes the response uncacheable unless the route has set `Cache-Control`. A response that sets the session cookie is
 * never stored in a shared cache.
 */
export function preventCaching(c: Context): void {
  const headers = writableHeaders(c);
  const cacheControl = headers.get("Cache-Control");
  const setsSessionCookie = sendsCookie(c);
  if (cacheControl === null || (setsSessionCookie && !PRIVATE_CACHE_CONTROL.test(cacheControl)))
    headers.set("Cache-Control", "no-store");
  for (const name of setsSessionCookie ? [...headers.keys()] : [])
    if (CDN_CACHE_HEADERS.test(name)) headers.delete(name);
  if (!VARIES_BY_COOKIE.test(headers.get("Vary") ?? "")) headers.append("Vary", "Cookie");
}

/**
 * Ignores store failures in work that runs after the response, since the next request repeats that work. In Node, an
 * unhandled rejection would end the process.
 */
export function ignoreBackgroundFailures(context: SessionAccess): SessionAccess {
  return {
    ...context,
    afterReply: (work) => context.afterReply((stores) => catchStoreFailure(() => work(stores))),
  };
}

export async function catchStoreFailure<Result>(
  work: () => Promise<Result>,
): Promise<Result | "store_unavailable"> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof UpstreamError) return "store_unavailable";
    throw error;
  }
}
