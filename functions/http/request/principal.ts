/**
 * @module
 * The caller of mounted routes, as identified by the app that mounts them.
 */
import type { Context } from "hono";
import { checkOptions } from "../../../shared/client/methods/unknown-options.ts";
import {
  expandScopes,
  MAIN_TENANT,
  SCOPES,
  type Scope,
} from "../../../shared/config/scopes-and-tenants.ts";
import { PLAIN_NAME } from "../../../shared/kernel/name-rule.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import type { Principal } from "../../runtime/keyring.ts";
import { assertMainIsDefault, INHERITANCE_RULE } from "../tenant-option.ts";
import type { Authentication } from "./auth.ts";

export interface Caller {
  /**
   * For a multi-tenant app: each tenant has its own names and keys, and cannot see another's. 1 to 128 characters of
   * `A-Z a-z 0-9 . _ ~ : @ -`. Default: the tenant of the `session({ tenant })` in front of the routes. Otherwise it
   * is `main`, but with the variable `MULTI_TENANT`, a caller must name or inherit one.
   * `undefined` is rejected, because it means that the tenant is unknown.
   */
  readonly tenant?: string;
  /**
   * What the caller may do. `read` and `write` cover all of the tenant's data in these routes, not only the caller's own.
   * `admin` may delete it. `operator` may change nodes and shards and delete the data of all tenants.
   */
  readonly scopes: readonly Scope[];
}

export interface MountOptions {
  /**
   * Returns the caller that your app has authenticated, or `null` to respond with 401. Without this option
   * callers send an API key, and `API_KEYS` in `env` lists the keys.
   */
  readonly caller?: ((c: Context) => Caller | null | Promise<Caller | null>) | undefined;
}

/**
 * @param caller the result of the app's `caller` option. Any falsy value means unauthenticated, because the compiler
 * cannot check expressions such as `c.get("user") && { scopes }`
 * @param hostTenant the tenant of the check in front of the routes: see `checkedTenants`
 */
export function toAuthentication(
  caller: Caller | null,
  hostTenant: string | null | undefined,
  env: unknown,
): Authentication {
  if (!caller) return { kind: "unauthenticated" };
  if (typeof caller !== "object") {
    throw reportMistake(
      new TypeError(`\`caller\` must return { tenant, scopes } or null, not a ${typeof caller}`),
    );
  }
  // A misspelled `tenant` would open the data of another.
  checkOptions("The result of `caller`", caller, ["tenant", "scopes"]);
  if ("tenant" in caller) return { kind: "known", principal: toPrincipal(caller) };
  if (hostTenant === null) return { kind: "unauthenticated" };
  if (hostTenant === undefined)
    assertMainIsDefault(
      env,
      `Return \`tenant\` from \`caller\`: your lookup's result, or "main". ${INHERITANCE_RULE}`,
    );
  const tenant = hostTenant ?? MAIN_TENANT;
  return { kind: "known", principal: toPrincipal({ tenant, scopes: caller.scopes }) };
}

/** @throws TypeError if the tenant or a scope is invalid */
export function toPrincipal(caller: Caller): Principal {
  const tenant = "tenant" in caller ? caller.tenant : MAIN_TENANT;
  // App variables often have the type `any`. A caller without a tenant must not get the data of `main`, or of a tenant
  // called "undefined".
  if (typeof tenant !== "string" || !PLAIN_NAME.test(tenant)) {
    throw new TypeError(
      `the tenant must be a string of 1 to 128 characters of A-Z a-z 0-9 . _ ~ : @ -, not ${JSON.stringify(tenant)}`,
    );
  }
  const { scopes } = caller;
  if (!Array.isArray(scopes) || !scopes.every((scope) => SCOPES.includes(scope))) {
    throw reportMistake(
      new TypeError(
        `the scopes must be a list of ${SCOPES.join(", ")}, not ${JSON.stringify(scopes)}. Return what the caller may do, such as { scopes: ["read"] }`,
      ),
    );
  }
  return { keyId: tenant, tenant, scopes: expandScopes(scopes) };
}
