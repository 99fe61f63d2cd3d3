/**
 * @module
 * Rejects a sign-in that names no tenant and cannot inherit that of its guard. It would join `main`, where an app keeps
 * its staff.
 *
 * Usually the sign-in can tell that there is a guard. Behind a copy without any trace of it, the sign-in leaves its
 * session's ID here, and the guard looks for that ID in the response's cookies. A guard in another Worker finds it in a
 * response header, which `withVisitor` cannot set. Either way, the rest of the route has already run.
 */
import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import type { SessionAccess } from "../context.ts";
import { claimedPublicId, decodeForwarded, verifyCookie } from "../cookie.ts";
import { REJECTIONS, rejectionError } from "../http/middleware-problems.ts";
import { parseSetCookie } from "../middleware/cookie-store.ts";
import type { Exchange } from "../middleware/exchange.ts";
import { rejectAfterRoute } from "../middleware/rejections.ts";
import { catchStoreFailure } from "../middleware/request-session.ts";
import { endSessions } from "../revoke.ts";
import { admittedTenant } from "./guarded-tenants.ts";

/** Far more sign-ins than an isolate completes while one response is on its way to the guard. */
const SIGN_INS_MAX = 10_000;

const withoutTenant = /* @__PURE__ */ isolateWide("sign-ins-without-tenant@1", () =>
  boundedCache<true>({ entriesMax: SIGN_INS_MAX, ttlMs: Number.POSITIVE_INFINITY }),
);

export const SIGN_IN_HEADER = "Kv-Sign-In-Without-Tenant";

const logRejection = () => warnOnce(`session-store: ${REJECTIONS.bad_name.detail}`);

/** @throws HTTPException 400 if a guard may expect another tenant than the one that a sign-in would join by default */
export function checkDefaultTenant(exchange: Exchange, tenant: string): void {
  const expected = [admittedTenant(exchange), ...exchange.suspected];
  if (expected.every((guarded) => guarded === undefined || guarded === tenant)) return;
  logRejection();
  throw rejectionError("bad_name", "not_applied");
}

/** Call this after a sign-in that neither named nor inherited a tenant. */
export function noteSignInWithoutTenant(exchange: Exchange, publicId: string): void {
  withoutTenant.set(publicId, true, 0);
  exchange.writableHeaders().set(SIGN_IN_HEADER, publicId);
}

/** Call this in a guard, once it has the response. Only the innermost guard judges a sign-in. */
export async function rejectHiddenSignIn(
  exchange: Exchange,
  getAccess: () => SessionAccess,
): Promise<void> {
  if (exchange.tenant === undefined) return;
  const setCookies = exchange.res.headers.getSetCookie();
  // A sign-in of the guard's own app inherits its tenant, unless it came before the guard.
  const ownId = claimedPublicId(exchange.createdCookie ?? "");
  const reportedId = exchange.res.headers.get(SIGN_IN_HEADER);
  const isHidden = (id: string) => id !== ownId && (id === reportedId || withoutTenant.get(id, 0));
  const hidden = setCookies.filter((header) => isHidden(claimedPublicId(header)));
  if (hidden.length === 0) return;
  for (const header of hidden) withoutTenant.delete(claimedPublicId(header));
  exchange.writableHeaders().delete(SIGN_IN_HEADER);
  if (exchange.tenant === MAIN_TENANT) return;
  logRejection();
  rejectAfterRoute(exchange, "bad_name");
  const { headers } = exchange.res;
  headers.delete("Set-Cookie");
  for (const header of setCookies)
    if (!hidden.includes(header)) headers.append("Set-Cookie", header);
  // A framework's cookie store may send the cookie all the same.
  const access = getAccess();
  const cookies = hidden.flatMap(
    (header) => verifyCookie(decodeForwarded(parseSetCookie(header).value), access) ?? [],
  );
  const work = { action: "ending a rejected sign-in's session", tenant: MAIN_TENANT };
  await catchStoreFailure(work, () => endSessions(access, cookies));
}
