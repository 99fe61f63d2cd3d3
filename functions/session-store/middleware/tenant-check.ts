/**
 * @module
 * One tenant per check. A check is a `session()`, `withSession` or `withVisitor`.
 *
 * 1. A check admits one tenant: the one that it names, that of an outer check on the same Hono context, or else `main`.
 *    Nothing travels with the request, because frameworks and middleware copy requests.
 * 2. It never passes another tenant's cookie on, even if the session is optional. Otherwise one check could see nobody,
 *    and the next one a user.
 * 3. Once any check in the isolate names a tenant, a check or sign-in that neither names nor inherits one throws.
 *    Otherwise a customer could join `main`, where an app keeps its staff.
 */
import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";
import { NO_TENANT_REASON, tenancy } from "../../http/tenant-option.ts";
import { formatCookieDeletion } from "../cookie.ts";
import { isOfTenant, type RequestCookies } from "../http/domain-cookie.ts";
import type { Exchange } from "./exchange.ts";
import { rejectBeforeRoute } from "./rejections.ts";
import { openSession, requestCookieContext, sendCookie } from "./request-session.ts";

/**
 * Returns the tenant of a check or sign-in, or null if its lookup has found none.
 *
 * @throws TypeError if it has none, although other checks do
 */
export function tenantOf({ tenant }: Pick<Exchange, "tenant">): string | null {
  if (tenant !== undefined) return tenant;
  if (!tenancy.isInUse) return MAIN_TENANT;
  throw new TypeError(
    'This Worker has session checks with the option `tenant`, so every session(), withSession, withVisitor and sign-in needs one. Pass `tenant` to this check, or to the one in front of this sign-in: your lookup, or `() => "main"`. It is inherited only from a session() earlier in the same Hono app.',
  );
}

const OTHER_TENANT =
  'The session cookie belongs to another tenant, so the browser is told to delete it. Sign in again. A session(), withSession or withVisitor without the option `tenant` admits only "main".';

/**
 * Returns false after responding with 401. The session stays valid, but its cookie is deleted, so that the browser's next
 * request can sign in here. A lookup that has found no tenant deletes nothing, because it may succeed next time.
 */
export function admitCookies(
  exchange: Exchange,
  cookies: RequestCookies,
  tenant: string | null,
): boolean {
  // An outer check may have read a cookie that the request no longer has.
  const loaded = openSession(exchange);
  const isOwn = loaded === undefined || loaded.tenant === tenant;
  if (isOwn && cookies.candidates.every(({ cookie }) => isOfTenant(cookie, tenant))) return true;
  if (tenant === null) {
    rejectBeforeRoute(exchange, "no_session", { detail: `${NO_TENANT_REASON}.` });
    return false;
  }
  rejectBeforeRoute(exchange, "no_session", { detail: OTHER_TENANT });
  sendCookie(exchange, formatCookieDeletion(requestCookieContext(exchange)), cookies);
  return false;
}
