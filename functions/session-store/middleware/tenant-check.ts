/**
 * @module
 * One tenant per check. A check is a `session()`, `withSession` or `withVisitor`.
 *
 * 1. A check admits one tenant: the one that it names, or that of an outer check on the same Hono context. Nothing
 *    travels with the request, because frameworks and middleware copy requests.
 * 2. Only a Worker without `MULTI_TENANT` falls back to `main`. Otherwise a customer could join `main`, where an app
 *    keeps its staff.
 * 3. Another tenant's cookie counts as absent, and stays in the browser until a sign-in replaces it.
 * 4. All checks on one Hono context admit the same tenant. Otherwise a guard could see nobody, and its route a user.
 */
import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";
import {
  assertMainIsDefault,
  INHERITANCE_RULE,
  NO_TENANT_REASON,
} from "../../http/tenant-option.ts";
import { onlyAdmitted, type RequestCookies } from "../http/domain-cookie.ts";
import type { Exchange } from "./exchange.ts";
import { rejectBeforeRoute } from "./rejections.ts";
import { openSession } from "./request-session.ts";

/**
 * Returns the tenant of a check or sign-in, or null if its lookup has found none.
 *
 * @throws TypeError if it has none, although the Worker has tenants
 */
export function tenantOf({ tenant, env }: Pick<Exchange, "tenant" | "env">): string | null {
  if (tenant !== undefined) return tenant;
  assertMainIsDefault(
    env,
    `Pass \`tenant\` to this session(), withSession or withVisitor, or to the one in front of this sign-in: your lookup, or \`() => "main"\`. ${INHERITANCE_RULE}`,
  );
  return MAIN_TENANT;
}

const OTHER_COOKIE = "The session cookie belongs to another tenant. Sign in to this one.";
const OTHER_CHECK =
  "An earlier session() or sign-in has found another tenant for this request. Put each route behind the checks of only one tenant.";

/** Returns the cookies that count for this tenant, or null after responding with 401. */
export function admitCookies(
  exchange: Exchange,
  presented: RequestCookies,
  tenant: string | null,
): RequestCookies | null {
  if (exchange.firstTenant === undefined) exchange.firstTenant = tenant;
  // A sign-in behind an outer check may have named another tenant.
  const loaded = openSession(exchange);
  if (exchange.firstTenant !== tenant || (loaded !== undefined && loaded.tenant !== tenant)) {
    rejectBeforeRoute(exchange, "no_session", { detail: OTHER_CHECK });
    return null;
  }
  const cookies = onlyAdmitted(presented, tenant);
  if (cookies.candidates.length < presented.candidates.length)
    exchange.noSessionReason = tenant === null ? `${NO_TENANT_REASON}.` : OTHER_COOKIE;
  return cookies;
}
