/**
 * @module
 * The tenant's guard. A `session()` or `withSession` with the option `tenant` is a guard: the checks behind it that name
 * no tenant must admit only that one. Inner apps have their own context, so the tenant has to travel with the request.
 *
 * 1. **An inner app gets the same request,** as through `app.fetch(c.req.raw)`. It finds the tenant under the request's
 *    `Headers` object, and its sign-ins inherit it.
 * 2. **It gets a copy,** as through `mount()`, `bodyLimit` or a service binding. If there is a session to hide,
 *    `session()` names the tenant in a header (`guard-request.ts`). A visitor can send the header too, so it never
 *    chooses the tenant of a sign-in, which then joins `main` (`hidden-sign-in.ts`).
 * 3. **Several apps guard one request at once,** nested or side by side. A list of them settles who is admitted.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";

/** The only tenant whose sessions are admitted. Null admits none, and undefined admits all. */
export type GuardedTenant = string | null | undefined;

export const GUARD_HEADER = "Kv-Guarded-Tenant";

type RequestHeaders = Pick<Headers, "get">;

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

/** Lets whatever gets these headers inherit the guard's tenant, until `serve` ends. */
export async function withGuardedTenant<Result>(
  headers: RequestHeaders,
  { app, tenant }: Guard,
  serve: () => Result | Promise<Result>,
): Promise<Result> {
  if (tenant === undefined) return await serve();
  const guard = { app, tenant };
  const guards = activeGuards.get(headers) ?? [{ tenant: guardedTenants.get(headers) }];
  guards.push(guard);
  activeGuards.set(headers, guards);
  guardedTenants.set(headers, agreedTenant(headers, guards));
  try {
    return await serve();
  } finally {
    guards.splice(guards.indexOf(guard), 1);
    guardedTenants.set(headers, agreedTenant(headers, guards));
    if (guards.length === 1) activeGuards.delete(headers);
  }
}

/**
 * Within one app, the innermost guard decides. Other apps may be nested or run side by side, and there is no telling
 * which of them passes the request on. So nobody is admitted while they disagree with each other, or with the header.
 */
function agreedTenant(headers: RequestHeaders, guards: readonly Guard[]): GuardedTenant {
  const innermost = new Map(guards.map(({ app, tenant }) => [app, tenant]));
  const tenants = [...innermost.values()].filter((tenant) => tenant !== undefined);
  if (tenants.length === 0) return undefined;
  const expected = headers.get(GUARD_HEADER) ?? tenants[0];
  return tenants.every((tenant) => tenant === expected) ? expected : null;
}
