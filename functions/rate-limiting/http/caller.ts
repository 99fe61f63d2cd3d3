/**
 * @module
 * Reads from a request who is calling and how much it costs, for every rate-limiting middleware.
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
  /** The id of the signed-in user. Return it only after the session is verified. Before a sign-in: the account that is tried. */
  readonly user?: ((c: Context<E>) => CallerId | Promise<CallerId>) | undefined;
  /**
   * The address of the caller, for requests with neither of them. An IPv6 address counts by its first 64 bits. Default: what
   * Cloudflare has set as `CF-Connecting-IP`. Name your own proxy's header where there is one, and the address of the connection in Node.
   * Of a list, such as `X-Forwarded-For`, the last address counts: the others come from the caller. Callers without an address share
   * one limit.
   */
  readonly address?: ((c: Context<E>) => string | null | undefined) | undefined;
}

export async function callerOf<E extends Env>(
  c: Context<E>,
  options: CallerOptions<E>,
): Promise<Client> {
  const { address = () => c.req.header("CF-Connecting-IP") } = options;
  return {
    apiKey: idOf("apiKey", await options.apiKey?.(c)),
    user: idOf("user", await options.user?.(c)),
    address: address(c) || undefined,
  };
}

/** The compiler does not see what variables of the app hold. Numbers are ids, and all objects would be the same caller. */
function idOf(option: "apiKey" | "user", id: unknown): string | undefined {
  if (id === undefined || id === null || id === "") return undefined;
  const type = typeof id;
  assert(
    type !== "object" && type !== "function",
    `\`${option}\` must return a string, not an ${type}`,
  );
  return String(id);
}

export function unitsOf(name: "cost" | "units", value: number): number {
  assert(
    typeof value === "number" && value >= 0 && value <= Number.MAX_SAFE_INTEGER,
    `\`${name}\` must be a number from 0 to ${Number.MAX_SAFE_INTEGER}, not ${String(value)}`,
  );
  return roundUp(value);
}
