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
} from "./guarded-tenants.ts";

/** Stands for null in the header. It is not a valid name, so it admits nobody. */
const NO_TENANT = "(none)";

/** Up to this size, the original's body stays readable. A copy takes over any other, so that no upload is buffered. */
const SHARED_BODY_BYTES_MAX = 1024 * 1024;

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
  const inherited = inheritedTenant(original);
  const guard = { app: req, tenant: own };
  // The original must go on hiding a cookie that only this guard admits.
  const isHiddenOutside = inherited !== own && hasForeignCookie(original, inherited);
  if (!isHiddenOutside && !needsHeader(original, own)) {
    await withGuardedTenant(original, guard, serve);
    return;
  }
  req.raw = await copyWithHeader(req.raw, toHeaderValue(own));
  const serveCopy = () => withGuardedTenant(req.raw.headers, guard, serve);
  try {
    // The app may still hold the original. If that has a guard, other apps may be serving it too, so this one joins that
    // guard instead of replacing it.
    const app = inherited === undefined ? req : {};
    await withGuardedTenant(original, { app, tenant: own }, serveCopy);
  } finally {
    // The header stays, for work that outlasts the route, such as a streamed response. Earlier middleware gets the same
    // request back, so if that belongs to another tenant, neither of the two is admitted.
    const isDisputed = (outer !== undefined && outer !== own) || original.has(GUARD_HEADER);
    if (isDisputed && req.raw.headers.has(GUARD_HEADER))
      req.raw.headers.set(GUARD_HEADER, NO_TENANT);
  }
}

function needsHeader(headers: Headers, tenant: GuardedTenant): boolean {
  const named = headers.get(GUARD_HEADER);
  return named === null ? hasForeignCookie(headers, tenant) : named !== toHeaderValue(tenant);
}

function hasForeignCookie(headers: Headers, tenant: GuardedTenant): boolean {
  if (tenant === undefined) return false;
  const claimed = claimedTenants(headers.get("Cookie") ?? "");
  return claimed.some((stored) => !isAdmitted({ tenant: stored }, tenant));
}

/** The headers of an incoming request are immutable, so adding one takes a copy. */
async function copyWithHeader(request: Request, value: string): Promise<Request> {
  const headers = new Headers(request.headers);
  headers.set(GUARD_HEADER, value);
  // A GET can arrive with a body, but cannot be given one.
  const takesBody = !["GET", "HEAD"].includes(request.method);
  if (request.bodyUsed || request.body?.locked) {
    // A used body cannot be copied. The copy's is used up too, so that readers turn to Hono's cache, as they did before.
    const copy = new Request(request, { headers, body: takesBody ? "" : null });
    await copy.arrayBuffer();
    return copy;
  }
  const bytes = Number(headers.get("Content-Length"));
  const isSmall = takesBody && bytes > 0 && bytes <= SHARED_BODY_BYTES_MAX;
  if (!isSmall) return new Request(request, { headers });
  return new Request(request, { headers, body: await request.clone().arrayBuffer() });
}
