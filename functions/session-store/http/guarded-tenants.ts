/**
 * @module
 * Passes the result of the option `tenant` from a guard, `session()` or `withSession`, to the apps and mounted routes
 * behind it. Those have their own context, so the tenant travels with the request:
 *
 * 1. It is stored under the request's `Headers` object. Whatever gets that request inherits it, sign-ins included.
 * 2. A copy has another `Headers` object, so `session()` also names the tenant in a header where that matters. A
 *    visitor can send the header too, so it only hides sessions, and never chooses the tenant of a sign-in.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";

/** The only tenant whose sessions are admitted. Null admits none, and undefined admits all. */
export type GuardedTenant = string | null | undefined;

export const GUARD_HEADER = "Kv-Guarded-Tenant";

type RequestHeaders = Pick<Headers, "get">;

/** The tenant of each request's innermost guard. Earlier versions use it too. */
const guardedTenants = /* @__PURE__ */ isolateWide(
  "guarded-tenants@1",
  () => new WeakMap<RequestHeaders, GuardedTenant>(),
);

/** All the guards that are serving each request. They may run concurrently, and end in any order. */
const activeGuards = /* @__PURE__ */ isolateWide(
  "active-guards@1",
  () => new WeakMap<RequestHeaders, { readonly tenant: GuardedTenant }[]>(),
);

/** Returns the tenant of the guard that is serving this very request. */
export function inheritedTenant(headers: RequestHeaders | undefined): GuardedTenant {
  return headers && guardedTenants.get(headers);
}

/** Returns the tenant whose sessions a request may use: its own or inherited `tenant`, or else the one in the header. */
export function admittedTenant(request: {
  readonly tenant?: GuardedTenant;
  readonly req: { header(name: string): string | undefined };
}): GuardedTenant {
  return request.tenant === undefined ? request.req.header(GUARD_HEADER) : request.tenant;
}

/** Lets whatever gets these headers inherit `tenant`, until `serve` ends. */
export async function withGuardedTenant<Result>(
  headers: RequestHeaders,
  tenant: GuardedTenant,
  serve: () => Result | Promise<Result>,
): Promise<Result> {
  if (tenant === undefined) return await serve();
  const guard = { tenant };
  const guards = activeGuards.get(headers) ?? [{ tenant: guardedTenants.get(headers) }];
  guards.push(guard);
  activeGuards.set(headers, guards);
  guardedTenants.set(headers, tenant);
  try {
    return await serve();
  } finally {
    guards.splice(guards.indexOf(guard), 1);
    guardedTenants.set(headers, guards.at(-1)?.tenant);
    if (guards.length === 1) activeGuards.delete(headers);
  }
}
