/**
 * @module
 * Determines a request's caller and cost. Shared by all rate-limiting middleware.
 */

import type { Context, Env } from "hono";
import { assert } from "../../../shared/kernel/assert.ts";
import { describeKind, isKey } from "../../../shared/kernel/key-rule.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { checkCallbacks } from "../../http/hono/callbacks.ts";
import {
  assertMainIsDefault,
  checkedTenants,
  INHERITANCE_RULE,
  isMultiTenant,
} from "../../http/tenant-option.ts";
import type { Client } from "../client-key.ts";
import { roundUp } from "../round-up.ts";

/** Identifies the caller. Null, undefined and an empty string mean anonymous. */
type CallerId = string | null | undefined;

export interface CallerOptions<E extends Env> {
  /** The id of the caller's API key. Return it only after the key is verified, or each guessed key gets its own limit. */
  readonly apiKey?: (c: Context<E>) => CallerId | Promise<CallerId>;
  /**
   * The id of the signed-in user. Return it only after the session is verified. On a sign-in route, return the account
   * that the caller is trying to sign in to.
   */
  readonly user?: (c: Context<E>) => CallerId | Promise<CallerId>;
  /**
   * The caller's address, used when there is no API key or user. An IPv6 address counts by its first 64 bits. Default:
   * in a Worker, Cloudflare's `CF-Connecting-IP` header, and elsewhere none. Behind a proxy, return its header, and otherwise
   * the connection's address. In a list such as `X-Forwarded-For`, only the last address counts, because the caller controls the others.
   * Callers without an address share one limit, and the first logs a warning.
   */
  readonly address?: (c: Context<E>) => string | null | undefined;
}

/** The options that decide who is counted, and for how much. */
export const COUNTING_OPTIONS = ["apiKey", "user", "address", "cost"] as const;

/** @throws TypeError if one is present but not a function. Even `undefined` would silently change what is counted */
export function checkCountingOptions(
  options: Readonly<Partial<Record<(typeof COUNTING_OPTIONS)[number], unknown>>>,
): void {
  checkCallbacks(options, COUNTING_OPTIONS);
  const missing = COUNTING_OPTIONS.find((name) => name in options && options[name] === undefined);
  if (missing !== undefined)
    throw reportMistake(
      new TypeError(`\`${missing}\` is undefined. Pass a function, or omit the option.`),
    );
}

export async function identifyCaller<E extends Env>(
  c: Context<E>,
  options: CallerOptions<E>,
): Promise<Client> {
  const { address = cloudflareAddress<E> } = options;
  return {
    apiKey: parseCallerId("apiKey", await options.apiKey?.(c)),
    user: parseCallerId("user", await options.user?.(c)),
    address: parseCallerId("address", address(c)),
  };
}

/** Outside Workers, nothing says that Cloudflare is in front, so the caller may have written the header. */
function cloudflareAddress<E extends Env>(c: Context<E>): string | undefined {
  if ("WebSocketPair" in globalThis) return c.req.header("CF-Connecting-IP");
  return undefined;
}

/**
 * Returns the tenant of a limiter without the option `tenant`: that of the check in front of it (see `checkedTenants`), in
 * which the caller's ID has its meaning. An address has none, or it would get a full allowance from every tenant.
 *
 * @throws TypeError if a user would be counted together with other tenants' users of the same ID
 */
export function inheritedTenant(c: Context, { apiKey, user }: Client): string | null | undefined {
  if (!isMultiTenant(c.env) || (apiKey === undefined && user === undefined)) return undefined;
  const tenant = checkedTenants.get(c);
  if (tenant === undefined && apiKey === undefined)
    assertMainIsDefault(
      c.env,
      `Pass \`tenant\` to a limiter that counts by \`user\`: your lookup, or \`() => "main"\`. ${INHERITANCE_RULE}`,
    );
  return tenant;
}

/** Validates an id at run time, because an app's variables are often untyped. */
function parseCallerId(option: keyof Client, id: unknown): string | undefined {
  if (id === undefined || id === null || id === "") return undefined;
  if (isKey(id)) return String(id);
  throw new TypeError(
    `\`${option}\` must return a string, or undefined if there is none, not ${describeKind(id)}`,
  );
}

export function parseUnits(name: "cost" | "units", value: number): number {
  assert(
    typeof value === "number" && value >= 0 && value <= Number.MAX_SAFE_INTEGER,
    `\`${name}\` must be a number from 0 to ${Number.MAX_SAFE_INTEGER}, not ${String(value)}`,
  );
  return roundUp(value);
}
