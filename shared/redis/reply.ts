/**
 * @module
 * Decoders for Redis replies. A reply of an unexpected shape means that the store or the connection is broken, so it
 * counts as a dependency failure, not a bug.
 */
import type { Expired } from "../kernel/attempts.ts";
import { UpstreamError } from "../kernel/errors.ts";
import type { RedisReply } from "./port.ts";

/** Thrown by the decoders below. `defineScript` converts it to an UpstreamError. */
export class MalformedReply extends Error {
  override readonly name = "MalformedReply";
}

/**
 * Runs a read and its decoding. Any failure gets the outcome `not_applied`, because a read changes nothing.
 *
 * @throws UpstreamError
 */
export async function decodedRead<Value>(read: () => Promise<Value>): Promise<Value> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof UpstreamError) throw error.withOutcome("not_applied");
    if (!(error instanceof MalformedReply)) throw error;
    throw new UpstreamError({ dependency: "redis", fault: "garbage", outcome: "not_applied" });
  }
}

/** Redis integers arrive as numbers or, as members of a Lua table of strings, as digits. */
export function integer(reply: RedisReply | undefined): number {
  const parsed = typeof reply === "string" && /^-?\d+$/.test(reply) ? Number(reply) : reply;
  if (typeof parsed !== "number" || !Number.isSafeInteger(parsed)) throw new MalformedReply();
  return parsed;
}

export function text(reply: RedisReply | undefined): string {
  if (typeof reply !== "string") throw new MalformedReply();
  return reply;
}

export function list(reply: RedisReply | undefined): readonly RedisReply[] {
  if (typeof reply !== "object" || reply === null) throw new MalformedReply();
  return reply;
}

export function oneOf<Value extends string>(
  values: readonly Value[],
  reply: RedisReply | undefined,
): Value {
  const match = values.find((value) => value === reply);
  if (match === undefined) throw new MalformedReply();
  return match;
}

/** Reads null as null and anything else with `read`. Lua's `false` arrives as null. */
export function nullable<Value>(
  reply: RedisReply | undefined,
  read: (reply: RedisReply) => Value,
): Value | null {
  return reply === null || reply === undefined ? null : read(reply);
}

/** Decodes `{ 'expired', now }`: the script rejected a write that has expired by the store's clock. */
export function expired(reply: RedisReply): Expired {
  const [kind, now] = list(reply);
  if (kind !== "expired") throw new MalformedReply();
  return { kind, storeNowMs: integer(now) };
}
