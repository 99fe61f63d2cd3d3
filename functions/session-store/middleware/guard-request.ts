/**
 * @module
 * Extends the guard of `session()` to copies of the request, such as those of `mount()` and `bodyLimit`.
 */
import type { HonoRequest } from "hono";
import { claimedTenants } from "../cookie.ts";
import { isAdmitted } from "../http/domain-cookie.ts";
import {
  GUARD_HEADER,
  type GuardedTenant,
  inheritedTenant,
  withGuardedTenant,
} from "../http/guarded-tenants.ts";

/** Stands for null in the header. It is not a valid name, so it admits nobody. */
const NO_TENANT = "(none)";

const toHeaderValue = (tenant: GuardedTenant) => tenant ?? NO_TENANT;

/**
 * Runs `serve` behind the guard. A request that has another tenant's cookie, or names another tenant in the header, is
 * first replaced with a copy that names this one. No other request has anything to hide, so none is copied.
 *
 * @param tenants the guard's own, and the one that it would have inherited
 */
export async function guardRequest(
  req: HonoRequest,
  { own, outer }: Readonly<Record<"own" | "outer", GuardedTenant>>,
  serve: () => Promise<unknown>,
): Promise<void> {
  const original = req.raw.headers;
  if (!needsHeader(original, own)) {
    await withGuardedTenant(original, own, serve);
    return;
  }
  req.raw = await copyWithHeader(req.raw, toHeaderValue(own));
  const serveCopy = () => withGuardedTenant(req.raw.headers, own, serve);
  try {
    // The app may still hold the original. If that has a guard, it keeps it, because other apps may be serving it too.
    if (inheritedTenant(original) === undefined) await withGuardedTenant(original, own, serveCopy);
    else await serveCopy();
  } finally {
    // Without an outer guard the header stays, for work that outlasts the route, such as a streamed response. A value
    // that the original had may be a guard's or the visitor's, so neither that tenant nor this one is admitted.
    const hadGuard = outer !== undefined || original.has(GUARD_HEADER);
    if (hadGuard && req.raw.headers.has(GUARD_HEADER))
      req.raw.headers.set(GUARD_HEADER, toHeaderValue(outer));
  }
}

function needsHeader(headers: Headers, tenant: GuardedTenant): boolean {
  const named = headers.get(GUARD_HEADER);
  if (named !== null) return named !== toHeaderValue(tenant);
  const claimed = claimedTenants(headers.get("Cookie") ?? "");
  return claimed.some((stored) => !isAdmitted({ tenant: stored }, tenant));
}

/** The headers of an incoming request are immutable, so adding one takes a copy. */
async function copyWithHeader(request: Request, value: string): Promise<Request> {
  const headers = new Headers(request.headers);
  headers.set(GUARD_HEADER, value);
  if (!request.bodyUsed && !request.body?.locked) return new Request(request, { headers });
  // A used body cannot be copied. The copy's is used up too, so that readers turn to Hono's cache, as they did before.
  // A GET can arrive with a body, but cannot be given one.
  const body = ["GET", "HEAD"].includes(request.method) ? null : "";
  const copy = new Request(request, { headers, body });
  await copy.arrayBuffer();
  return copy;
}
