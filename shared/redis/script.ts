/**
 * @module
 * Typed Lua scripts. All scripts are called through `defineScript`, so the compiler checks the number and order of KEYS
 * and ARGV, and each reply is decoded in one place.
 */
import { sha1 } from "@noble/hashes/legacy.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { assert } from "../kernel/assert.ts";
import { UpstreamError } from "../kernel/errors.ts";
import type { RedisArgument, RedisCallOptions, RedisPort, RedisReply, Script } from "./port.ts";
import { MalformedReply } from "./reply.ts";
import { stripLua } from "./strip-lua.ts";

export type RunScript<
  Keys extends readonly string[],
  Args extends readonly RedisArgument[],
  Reply,
> = (redis: RedisPort, keys: Keys, args: Args, options?: RedisCallOptions) => Promise<Reply>;

/**
 * Creates a typed function that runs a script. `decode` uses the decoders of `reply.ts`. The script is sent without
 * comments and indentation. In the published package, `lua` is precompiled (see
 * `local/build/library/lua-scripts.ts`).
 *
 * The first line must be `#!lua flags=allow-key-locking`, or `#!lua flags=no-writes,allow-key-locking` for a script
 * that replicas may run. Without `allow-key-locking`, Upstash locks the whole database (Upstash docs, "Key locking").
 */
export function defineScript<
  Keys extends readonly string[],
  Args extends readonly RedisArgument[],
  Reply,
>(lua: string | Script, decode: (reply: RedisReply) => Reply): RunScript<Keys, Args, Reply> {
  const isReadOnly = typeof lua === "string" ? hasNoWritesFlag(lua) : lua.isReadOnly;
  let script = lua;
  return async (redis, keys, args, options) => {
    // Compiled lazily, because an isolate loads many scripts but runs few of them.
    if (typeof script === "string") script = compileScript(script);
    const reply = await redis.script(script, keys, args, options);
    try {
      return decode(reply);
    } catch (error) {
      if (!(error instanceof MalformedReply)) throw error;
      const outcome = isReadOnly ? "not_applied" : "unknown";
      throw new UpstreamError({ dependency: "redis", fault: "garbage", outcome });
    }
  };
}

/**
 * Joins fragments into one script with the flags of the first fragment. The fragments must be passed in the order that
 * their `Needs` and `Defines` lines require.
 */
export function joinedSource(first: string, ...others: readonly string[]): string {
  return [first, ...others.map((source) => source.slice(source.indexOf("\n") + 1))].join("");
}

/** Strips a script for sending to Redis, and computes the SHA-1 of the stripped text. */
export function compileScript(lua: string): Script {
  const source = stripLua(lua);
  return { source, sha1: bytesToHex(sha1(utf8ToBytes(source))), isReadOnly: hasNoWritesFlag(lua) };
}

/** Gives a script another source at run time. It uses the platform's SHA-1, so that a bundle needs none of its own. */
export async function deriveScript(script: Script, source: string): Promise<Script> {
  const digest = await crypto.subtle.digest("SHA-1", new TextEncoder().encode(source));
  const bytes = Array.from(new Uint8Array(digest), (byte) => byte.toString(16).padStart(2, "0"));
  return { ...script, source, sha1: bytes.join("") };
}

function hasNoWritesFlag(source: string): boolean {
  const [header] = source.split("\n", 1);
  const isReadOnly = header === "#!lua flags=no-writes,allow-key-locking";
  assert(isReadOnly || header === "#!lua flags=allow-key-locking", "a script must lock keys only");
  return isReadOnly;
}
