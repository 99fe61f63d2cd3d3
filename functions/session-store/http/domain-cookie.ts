/**
 * @module
 * The cookie that subdomains share with `SESSION_COOKIE_DOMAIN`, and the migration to it from host-only cookies.
 *
 * Invariants:
 * 1. The shared cookie has its own name, and takes precedence over a host-only cookie, which is always older.
 * 2. A host-only cookie is copied rather than moved, so that a Worker without the setting still finds it during a
 *    deployment.
 * 3. Once the two cookies differ, the host-only cookie is deleted. If it belonged to another session, that session is
 *    ended, because it would otherwise reappear after a sign-out.
 */
import type { Config } from "../../../shared/config/config.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import type { SessionAccess } from "../context.ts";
import {
  type CookieContext,
  cookieContext,
  findCookie,
  formatCookieDeletion,
  verifyCookie,
} from "../cookie.ts";
import { endSession } from "../revoke.ts";

/**
 * Chooses the cookie for a request to `url`. A host outside the domain gets its own cookie, because browsers would
 * reject the shared one.
 */
export function cookieContextFor(
  url: string,
  { allowsLanHttp, cookieDomain }: Pick<Config, "allowsLanHttp" | "cookieDomain">,
): CookieContext {
  const hostOnly = cookieContext(url, allowsLanHttp);
  if (cookieDomain.kind === "malformed") {
    warnOnce(`${cookieDomain.sentence} Subdomains do not share the session cookie.`);
  }
  if (cookieDomain.kind !== "set") return hostOnly;
  const [{ isSecure }, domain] = [hostOnly, cookieDomain.value];
  if (`.${new URL(url).hostname}`.endsWith(`.${domain}`)) {
    return { name: isSecure ? "__Secure-sid" : "domain-sid", isSecure, domain, hostOnly };
  }
  if (isSecure) warnOnce(`A host outside SESSION_COOKIE_DOMAIN (${domain}) gets its own cookie.`);
  return hostOnly;
}

/**
 * Returns the value to set as the shared cookie, or null if the browser's cookies need no change. Calls Redis only if a
 * sign-in on another subdomain has superseded the host-only cookie, in order to end that cookie's session.
 */
export async function migrateCookie(
  context: SessionAccess,
  { name, hostOnly }: CookieContext,
  header: string | undefined,
): Promise<string | null> {
  if (hostOnly === undefined) return null;
  const verify = (text: string) => {
    const cookie = verifyCookie(text, context);
    return cookie && { ...cookie, text };
  };
  const hostCookie = findCookie(header, hostOnly.name, verify);
  if (hostCookie === null) return null;
  const sharedCookie = findCookie(header, name, verify);
  if (sharedCookie === null) return hostCookie.text;
  if (sharedCookie.publicId !== hostCookie.publicId) await endSession(context, hostCookie);
  return sharedCookie.text === hostCookie.text ? null : sharedCookie.text;
}

/**
 * Returns the `Set-Cookie` headers for a response: `setCookieHeader`, which sets or deletes the session cookie, plus a deletion of
 * the host-only cookie if that is outdated.
 */
export function cookieHeaders(
  setCookieHeader: string,
  { name, hostOnly }: CookieContext,
  header: string | undefined,
): string[] {
  const isOutdated = (text: string) =>
    setCookieHeader.startsWith(`${name}=${text};`) ? null : true;
  const hasOutdated = hostOnly && findCookie(header, hostOnly.name, isOutdated);
  return hasOutdated ? [setCookieHeader, formatCookieDeletion(hostOnly)] : [setCookieHeader];
}
