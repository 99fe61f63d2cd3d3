/**
 * @module
 * The tenant's guard. A `session()` or `withSession` with the option `tenant` is a guard: the checks behind it that name
 * no tenant must admit only that one. Inner apps have their own context, so the tenant has to travel with the request.
 *
 * 1. **An inner app gets the same request,** as through `app.fetch(c.req.raw)`. It finds the tenant under the request's
 *    `Headers` object, and its sign-ins inherit it.
 * 2. **It gets a copy,** as through `mount()` or a service binding. If there is a session to hide, `session()` first
 *    replaces the request with one that names the tenant in a header (`guard-request.ts`).
 * 3. **A visitor sends that header herself,** to hide her session from a check that would stop her. So the header counts
 *    only if a guard vouches for it (`guard-header.ts`).
 * 4. **A visitor omits `Content-Length`,** so that `bodyLimit` makes a copy where nobody expects one. It is recognized by its
 *    resemblance to a request that a guard is serving (`lookalikes.ts`).
 * 5. **A sign-in gets a copy without any trace of the guard,** and joins `main`. The guard finds it in the response, and
 *    rejects it (`hidden-sign-in.ts`).
 * 6. **Several apps guard one request at once,** nested or side by side. A list of them settles who is admitted.
 *
 * What is certain hides a session. What is only suspected, in 3 and 4, can reject the request, and does nothing else.
 * On Cloudflare, a visitor can therefore get herself rejected, but never hidden from one check and shown to the next.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { type GuardedRequest, namedTenant, vouchedTenant } from "./guard-header.ts";
import { findLookalikes, listIfCopyable } from "./lookalikes.ts";

/** The only tenant whose sessions are admitted. Null admits none, and undefined admits all. */
export type GuardedTenant = string | null | undefined;

type RequestHeaders = GuardedRequest["headers"];

interface Guard {
  /** Identifies the Hono app or the call of `withSession` that is serving the request. */
  readonly app?: object | undefined;
  readonly tenant: GuardedTenant;
}

/** The tenant that each request passes on. Earlier versions use it too. */
const guardedTenants = /* @__PURE__ */ isolateWide(
  "guarded-tenants@1",
  () => new WeakMap<RequestHeaders, GuardedTenant>(),
);

/** All the guards that are serving each request. They may run concurrently, and end in any order. */
const activeGuards = /* @__PURE__ */ isolateWide(
  "active-guards@1",
  () => new WeakMap<RequestHeaders, Guard[]>(),
);

/** Returns the tenant of the guard that is serving this very request. */
export function inheritedTenant(headers: RequestHeaders): GuardedTenant {
  return guardedTenants.get(headers);
}

/** Returns the tenant whose sessions a check may use: its own or inherited `tenant`, or else that of a vouched header. */
export function admittedTenant(check: {
  readonly tenant?: GuardedTenant;
  readonly request: GuardedRequest;
}): GuardedTenant {
  return check.tenant === undefined ? vouchedTenant(check.request) : check.tenant;
}

/** Returns the tenants of the guards that may be in front of this request, although nothing proves it. */
export function suspectedTenants(request: GuardedRequest): (string | null)[] {
  const named = namedTenant(request.headers);
  const isUnproven = named !== undefined && vouchedTenant(request) === undefined;
  const lookalikes = findLookalikes(request, activeGuards.get(request.headers)?.[0]);
  return isUnproven ? [named, ...lookalikes] : lookalikes;
}

/** Lets whatever gets this request inherit the guard's tenant, until `serve` ends. */
export async function withGuardedTenant<Result>(
  request: GuardedRequest,
  { app, tenant }: Guard,
  serve: () => Result | Promise<Result>,
): Promise<Result> {
  if (tenant === undefined) return await serve();
  const { headers } = request;
  const vouched = vouchedTenant(request);
  const guard = { app, tenant };
  const guards = activeGuards.get(headers) ?? [{ tenant: guardedTenants.get(headers) }];
  guards.push(guard);
  activeGuards.set(headers, guards);
  guardedTenants.set(headers, agreedTenant(guards, vouched));
  // The first element has no app, so a listing that is never removed does not retain the request.
  const unlist = listIfCopyable(request, { tenant, owner: guards[0] });
  try {
    return await serve();
  } finally {
    unlist?.();
    guards.splice(guards.indexOf(guard), 1);
    guardedTenants.set(headers, agreedTenant(guards, vouched));
    if (guards.length === 1) activeGuards.delete(headers);
  }
}

/**
 * Within one app, the innermost guard decides. Other apps may be nested or run side by side, and there is no telling
 * which of them passes the request on. So nobody is admitted while they disagree with each other, or with the header.
 */
function agreedTenant(guards: readonly Guard[], vouched: GuardedTenant): GuardedTenant {
  const innermost = new Map(guards.map(({ app, tenant }) => [app, tenant]));
  const tenants = [...innermost.values()].filter((tenant) => tenant !== undefined);
  if (tenants.length === 0) return undefined;
  const expected = vouched === undefined ? tenants[0] : vouched;
  return tenants.every((tenant) => tenant === expected) ? expected : null;
}
