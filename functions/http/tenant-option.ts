/**
 * @module
 * The option `tenant` of the session and rate-limiting middleware. It is a function, so that a failed lookup can be
 * told from an absent option.
 */
import type { Context } from "hono";
import { asRecord } from "../../shared/kernel/as-record.ts";
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";
import { PLAIN_NAME, PLAIN_NAME_RULE } from "../../shared/kernel/name-rule.ts";

/**
 * The tenant of the innermost `session()` with the option `tenant` that is serving a request, or null if its lookup has
 * found none. Whatever runs behind it on the same Hono context inherits that tenant.
 */
export const checkedTenants: WeakMap<Context, string | null | undefined> =
  /* @__PURE__ */ isolateWide("checked-tenants@1", () => new WeakMap());

/** Whether any session check in this isolate has the option `tenant`. */
export const tenancy: { isInUse: boolean } = /* @__PURE__ */ isolateWide("tenancy@1", () => ({
  isInUse: false,
}));

/**
 * Call this before a user's request acts in `main` by default. Behind `withSession`, or in an app behind `mount()`, it
 * may have passed a tenant's check, of which its context knows nothing.
 *
 * @param advice how to name the tenant
 * @throws TypeError if any session check in this isolate names a tenant
 */
export function assertMainIsDefault(advice: string): void {
  if (!tenancy.isInUse) return;
  throw new TypeError(
    `This Worker has session checks with the option \`tenant\`, so "main" is no default. ${advice} A tenant is inherited only from a session() earlier in the same Hono app.`,
  );
}

/** Why a request whose lookup has failed gets 400 `bad_name`. */
export const NO_TENANT_REASON: string = `This request belongs to no known tenant. A tenant's name ${PLAIN_NAME_RULE}`;

/**
 * Returns the function that finds a request's tenant, or undefined without the option. That function returns null if
 * there is no valid tenant.
 *
 * @throws TypeError if the option is not a function, even if it is `undefined`
 */
export function tenantLookup<Args extends unknown[]>(
  method: string,
  options: { readonly tenant?: (...args: Args) => unknown },
): ((...args: Args) => Promise<string | null>) | undefined {
  if (!("tenant" in asRecord(options))) return undefined;
  const { tenant } = options;
  if (typeof tenant === "function")
    return async (...args) => parseTenant(method, await tenant(...args));
  throw new TypeError(
    `${method}: the option \`tenant\` must be a function that returns the tenant, such as \`() => "main"\`, but its type is ${typeof tenant}.`,
  );
}

function parseTenant(method: string, name: unknown): string | null {
  if (typeof name === "string") return PLAIN_NAME.test(name) ? name : null;
  // Any visitor can cause a missing or invalid name, but another type is a mistake in the program.
  if (!name) return null;
  throw new TypeError(
    `${method}: \`tenant\` must return the tenant's name as a string, not a value of the type ${typeof name}.`,
  );
}
