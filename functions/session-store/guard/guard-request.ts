/**
 * @module
 * Extends the guard of `session()` to copies of the request, such as those of `mount()` and `bodyLimit`.
 */
import type { HonoRequest } from "hono";
import { claimedTenants } from "../cookie.ts";
import { isAdmitted } from "../http/domain-cookie.ts";
import { admitNobody, marksFor, vouchedTenant, vouchFor } from "./guard-header.ts";
import {
  type GuardedTenant,
  inheritedTenant,
  suspectedTenants,
  withGuardedTenant,
} from "./guarded-tenants.ts";
import { hasKnownLength } from "./lookalikes.ts";

/**
 * Up to this size, the original and the copy can each read the body. Any other is a stream that they share, because
 * whatever one of them reads would be held for the other.
 */
const CLONED_BODY_BYTES_MAX = 1024 * 1024;

/**
 * Runs `serve` behind the guard. A request that has another tenant's cookie, or any sign of another tenant's guard, is
 * first replaced with a copy that names this one. No other request has anything to hide, so none is copied.
 *
 * @param tenants the guard's own, and the one that it would have inherited
 */
export async function guardRequest(
  req: HonoRequest,
  { own, outer }: { readonly own: string | null; readonly outer: GuardedTenant },
  serve: () => Promise<unknown>,
): Promise<void> {
  const original = req.raw;
  const inherited = inheritedTenant(original.headers);
  const vouched = vouchedTenant(original);
  const isOther = (tenant: GuardedTenant) => tenant !== undefined && tenant !== own;
  const isDisputed = [inherited, vouched].some(isOther);
  const isInDoubt = suspectedTenants(original).some(isOther);
  const guard = { app: req, tenant: own };
  const needsHeader = vouched === undefined && hasForeignCookie(original.headers, own);
  if (!isDisputed && !isInDoubt && !needsHeader) {
    await withGuardedTenant(original, guard, serve);
    return;
  }
  const copy = await copyRequest(original, marksFor(original, own));
  const endVouching = vouchFor(copy);
  req.raw = copy;
  try {
    // The app may still hold the original. If that has a guard, other apps may be serving it too, so this one joins that
    // guard instead of replacing it.
    const app = inherited === undefined ? req : {};
    await withGuardedTenant(original, { app, tenant: own }, () =>
      withGuardedTenant(copy, guard, serve),
    );
  } finally {
    endVouching();
    // The header stays, for work that outlasts the route, such as a streamed response. Earlier middleware gets the same
    // request back, so if that belongs to another tenant, neither of the two is admitted.
    const isCertain = isDisputed || isOther(outer);
    if (isCertain || isInDoubt) admitNobody(req.raw, { isCertain });
  }
}

function hasForeignCookie(headers: Headers, tenant: string | null): boolean {
  const claimed = claimedTenants(headers.get("Cookie") ?? "");
  return claimed.some((stored) => !isAdmitted({ tenant: stored }, tenant));
}

/**
 * The headers of an incoming request are immutable, so adding one takes a copy. It is built from parts, because
 * `new Request` rejects the `Proxy` that Next.js passes. Nothing is read from the body.
 */
async function copyRequest(request: Request, marks: RequestInit): Promise<Request> {
  const { url, method, headers, redirect, signal } = request;
  // Node.js requires `duplex` with a stream.
  const init = { method, redirect, signal, duplex: "half", ...marks };
  // A GET can arrive with a body, but only a direct copy can have it too.
  const isRead = ["GET", "HEAD"].includes(method);
  const isUsed = request.bodyUsed || request.body?.locked;
  if (isRead) return request.body && !isUsed ? new Request(request, marks) : new Request(url, init);
  if (isUsed) {
    // A used body cannot be copied. The copy's is used up too, so that readers turn to Hono's cache, as they did before.
    const copy = new Request(url, { ...init, body: new Uint8Array() });
    await copy.arrayBuffer();
    return copy;
  }
  const isSmall =
    hasKnownLength(headers) && Number(headers.get("Content-Length")) <= CLONED_BODY_BYTES_MAX;
  return new Request(url, { ...init, body: (isSmall ? request.clone() : request).body });
}
