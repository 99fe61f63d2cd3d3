/**
 * @module
 * Determines a request's caller and cost. Shared by all rate-limiting middleware.
 */
import type { Context, Env } from "hono";
import { assert } from "../../../shared/kernel/assert.ts";
import type { Client } from "../client-key.ts";
import { roundUp } from "../round-up.ts";

/** Identifies the caller. Null, undefined and an empty string mean anonymous. */
type CallerId = string | null | undefined;

export interface CallerOptions<E extends Env> {
  /** The id of the caller's API key. Return it only after the key is verified, or each guessed key gets its own limit. */
  readonly apiKey?: ((c: Context<E>) => CallerId | Promise<CallerId>) | undefined;
  /**
   * The id of the signed-in user. Return it only after the session is verified. On a sign-in route, return the account
   * that the caller is trying to sign in to.
   */
  readonly user?: ((c: Context<E>) => CallerId | Promise<CallerId>) | undefined;
  /**
   * The caller's address, used when there is no API key or user. An IPv6 address counts by its first 64 bits. Default:
   * Cloudflare's `CF-Connecting-IP` header. Behind your own proxy, return its header. In Node, return the connection's
   * address. In a list such as `X-Forwarded-For`, only the last address counts, because the caller controls the others.
   * Callers without an address share one limit, and the first logs a warning.
   */
  readonly address?: ((c: Context<E>) => string | null | undefined) | undefined;
}

export async function identifyCaller<E extends Env>(
  c: Context<E>,
  options: CallerOptions<E>,
): Promise<Client> {
  const { address = () => c.req.header("CF-Connecting-IP") } = options;
  return {
    apiKey: parseCallerId("apiKey", await options.apiKey?.(c)),
    user: parseCallerId("user", await options.user?.(c)),
    address: address(c) || undefined,
  };
}

/**
 * Validates an id at run time, because an app's variables are often untyped. Numbers are accepted. Objects are not,
 * because they would all stringify to the same caller.
 */
function parseCallerId(option: "apiKey" | "user", id: unknown): string | undefined {
  if (id === undefined || id === null || id === "") return undefined;
  const type = typeof id;
  assert(
    type !== "object" && type !== "function",
    `\`${option}\` must return a string, not an ${type}`,
  );
  return String(id);
}

export function parseUnits(name: "cost" | "units", value: number): number {
  assert(
    typeof value === "number" && value >= 0 && value <= Number.MAX_SAFE_INTEGER,
    `\`${name}\` must be a number from 0 to ${Number.MAX_SAFE_INTEGER}, not ${String(value)}`,
  );
  return roundUp(value);
}
