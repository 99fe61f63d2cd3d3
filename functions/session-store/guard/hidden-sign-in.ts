/**
 * @module
 * Detects a sign-in that has joined `main` for lack of a tenant, behind a guard that hides that tenant's sessions. Its
 * user would be sent back to the sign-in page forever.
 *
 * Such a sign-in got a copy of the request, and usually cannot tell that there is a guard. So it leaves its session's
 * ID here, and the guard looks for that ID in the response.
 */
import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import type { Exchange } from "../middleware/exchange.ts";
import { admittedTenant, type GuardedTenant } from "./guarded-tenants.ts";

/** One ID is enough for one warning: of several concurrent sign-ins, the last is found. */
const latest = /* @__PURE__ */ isolateWide(
  "sign-in-without-tenant@1",
  (): { publicId: string | null } => ({ publicId: null }),
);

/** Call this after a sign-in that neither named nor inherited a tenant. */
export function noteSignInWithoutTenant(exchange: Exchange, publicId: string): void {
  latest.publicId = publicId;
  // A guard in another Worker shows only in the header.
  warnIfMainIsHidden(admittedTenant(exchange));
}

/** Call this in a guard, once it has the response. Only the innermost guard judges a sign-in. */
export function logHiddenSignIn({ res, tenant }: Exchange): void {
  const { publicId } = latest;
  if (publicId === null || tenant === undefined) return;
  if (!res.headers.get("Set-Cookie")?.includes(publicId)) return;
  latest.publicId = null;
  warnIfMainIsHidden(tenant);
}

function warnIfMainIsHidden(tenant: GuardedTenant): void {
  if (tenant === undefined || tenant === MAIN_TENANT) return;
  warnOnce(
    'session-store: a sign-in joined the tenant "main", whose sessions an outer session() or withSession() hides, so the user stays signed out. A sign-in inherits no tenant through mount() or another copy of the request. Pass the option `tenant` to the session(), withSession or withVisitor of the inner app.',
  );
}
