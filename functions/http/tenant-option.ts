/**
 * @module
 * The option `tenant` of the session and rate-limiting middleware, and the variable `MULTI_TENANT`, which decides
 * whether a Worker must name its tenants. The option is a function, so that a failed lookup can be told from an absent
 * option.
 */
import type { Context } from "hono";
import { readMultiTenant } from "../../shared/config/multi-tenant.ts";
import { asRecord } from "../../shared/kernel/as-record.ts";
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";
import { PLAIN_NAME, PLAIN_NAME_RULE } from "../../shared/kernel/name-rule.ts";
import { reportMistake } from "../../shared/kernel/report-mistake.ts";
import { NotConfigured } from "../runtime/not-configured.ts";

/**
 * The tenant of the `session()` that is serving a request, or null if its lookup has found none. Whatever runs behind it
 * on the same Hono context inherits that tenant.
 */
export const checkedTenants: WeakMap<Context, string | null | undefined> =
  /* @__PURE__ */ isolateWide("checked-tenants@1", () => new WeakMap());

/** @throws NotConfigured if `MULTI_TENANT` has an unknown value */
export function isMultiTenant(env: unknown): boolean {
  const setting = readMultiTenant(env);
  if (setting.kind === "malformed") throw notConfigured(setting.sentence);
  return setting.kind === "set" && setting.value;
}

/** Hono does not log an error that brings its own response. */
function notConfigured(message: string): NotConfigured {
  console.error(message);
  return reportMistake(new NotConfigured(message));
}

/**
 * Call this before anything acts in `main` by default.
 *
 * @param advice how to name the tenant
 * @throws TypeError if the Worker has tenants
 */
export function assertMainIsDefault(env: unknown, advice: string): void {
  if (!isMultiTenant(env)) return;
  throw reportMistake(
    new TypeError(`MULTI_TENANT is "true", so there is no default tenant. ${advice}`),
  );
}

/** Completes the advice for whatever could have inherited a tenant. */
export const INHERITANCE_RULE: string =
  "A tenant is inherited only from a session() earlier in the same Hono app.";

/** Why a request whose lookup has failed gets 400 `bad_name`. */
export const NO_TENANT_REASON: string = `This request belongs to no known tenant. A tenant's name ${PLAIN_NAME_RULE}`;

/**
 * Finds a request's tenant, and returns null if it has no valid one.
 *
 * @throws NotConfigured unless `env` says that the Worker has tenants
 */
export type TenantLookup<Args extends unknown[]> = (
  env: unknown,
  ...args: Args
) => Promise<string | null>;

/**
 * Returns the lookup of the option `tenant`, or undefined without the option.
 *
 * @throws TypeError if the option is not a function, even if it is `undefined`
 */
export function tenantLookup<Args extends unknown[]>(
  method: string,
  options: { readonly tenant?: (...args: Args) => unknown },
): TenantLookup<Args> | undefined {
  if (!("tenant" in asRecord(options))) return undefined;
  const { tenant } = options;
  if (typeof tenant !== "function") {
    throw reportMistake(
      new TypeError(
        `${method}: the option \`tenant\` must be a function that returns the tenant, such as \`() => "main"\`, but its type is ${typeof tenant}.`,
      ),
    );
  }
  return async (env, ...args) => {
    if (isMultiTenant(env)) return parseTenant(method, await tenant(...args));
    throw notConfigured(
      `${method}: the option \`tenant\` needs the variable MULTI_TENANT. Add "MULTI_TENANT": "true" to the vars of your Worker's configuration, and to those of each environment and of Previews. See docs/guides/tenants.md.`,
    );
  };
}

function parseTenant(method: string, name: unknown): string | null {
  if (typeof name === "string") return PLAIN_NAME.test(name) ? name : null;
  // Any visitor can cause a missing or invalid name, but another type is a mistake in the program.
  if (!name) return null;
  throw new TypeError(
    `${method}: \`tenant\` must return the tenant's name as a string, not a value of the type ${typeof name}.`,
  );
}
