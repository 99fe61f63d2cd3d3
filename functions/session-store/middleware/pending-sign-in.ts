/**
 * @module
 * A sign-in behind a check is pending until its route has returned and the changes are saved. It is then completed, which
 * ends the browser's previous session, or undone, which leaves the visitor as she was.
 */
import { type SessionAccess, signCookie } from "../context.ts";
import { formatCookieDeletion, type SessionCookie, setCookie } from "../cookie.ts";
import type { RequestCookies } from "../http/domain-cookie.ts";
import { TIMEOUT_MS_MAX } from "../lifetime-policy.ts";
import { cookieLifetimeMs } from "../record.ts";
import { completeSignIn } from "../replaced.ts";
import { endSessions } from "../revoke.ts";
import type { Exchange } from "./exchange.ts";
import type { LoadedSession } from "./loaded-session.ts";
import { catchStoreFailure, requestCookieContext, sendCookie } from "./request-session.ts";

/**
 * Returns the `Set-Cookie` header that gives the browser back what it had before a sign-in, or null if it needs none.
 *
 * @param replaced the cookie of the open session that the sign-in replaces
 */
export function previousCookie(
  exchange: Exchange,
  access: SessionAccess,
  replaced: SessionCookie | null,
): string | null {
  const context = requestCookieContext(exchange);
  const { session, successor } = exchange;
  const rotatedOrDeleted = session?.setCookie(context) ?? null;
  if (rotatedOrDeleted !== null) return rotatedOrDeleted;
  if (replaced && session && successor)
    return setCookie(context, successor, cookieLifetimeMs(session));
  // Hono's cookie is held back, but a framework's cookie store can only be overwritten.
  if (exchange.onCookies === undefined) return null;
  if (replaced === null) return formatCookieDeletion(context);
  // Another tenant's session has not been read. Redis enforces its real lifetime.
  const lifeMs = session ? cookieLifetimeMs(session) : TIMEOUT_MS_MAX;
  return setCookie(context, signCookie(access, replaced, access.secrets[0]), lifeMs);
}

/** Completes or undoes the request's sign-ins. Returns true if it has undone them, and so has settled the cookie. */
export async function settleSignIns(
  exchange: Exchange,
  session: LoadedSession,
  cookies: RequestCookies,
): Promise<boolean> {
  const signIns = exchange.pendingSignIns ?? [];
  exchange.pendingSignIns = undefined;
  const [first] = signIns;
  if (first === undefined) return false;
  if (!session.isAbandoned) {
    for (const signIn of signIns) completeSignIn(signIn.getAccess(), signIn.cookie, signIn);
    return false;
  }
  const earlier = signIns.slice(0, -1).map(({ cookie }) => cookie);
  await catchStoreFailure({ action: "undoing a sign-in", tenant: session.tenant }, () =>
    endSessions(first.getAccess(), earlier),
  );
  exchange.heldCookie = undefined;
  exchange.createdCookie = undefined;
  if (first.previousCookie !== null) sendCookie(exchange, first.previousCookie, cookies);
  return true;
}
