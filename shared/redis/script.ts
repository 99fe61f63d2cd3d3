/**
 * @module
 * A Lua script with types. All scripts are called through `defineScript`, so the compiler checks the number and order of
 * KEYS and ARGV, and each reply is decoded in one place.
 */
import { sha1 } from "@noble/hashes/legacy.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { assert } from "../kernel/assert.ts";
import { UpstreamError } from "../kernel/errors.ts";
import { knownHash } from "./known-hashes.ts";
import type { RedisArgument, RedisCallOptions, RedisPort, RedisReply, Script } from "./port.ts";
import { MalformedReply } from "./reply.ts";
import { stripLua } from "./strip-lua.ts";

type Run<Keys extends readonly string[], Args extends readonly RedisArgument[], Reply> = (
  redis: RedisPort,
  keys: Keys,
  args: Args,
  options?: RedisCallOptions,
) => Promise<Reply>;

/**
 * Gives a script its types. `decode` uses the readers of `reply.ts`. Redis gets the script without comments and
 * indentation. Call it while a module loads, never later: the package's build must see every script (`known-hashes.ts`).
 *
 * Requires the first line to be `#!lua flags=allow-key-locking`, or
 * `#!lua flags=no-writes,allow-key-locking` for a script that replicas may run: without the flag Upstash
 * locks the whole database (Upstash docs, "Key locking").
 */
export function defineScript<
  Keys extends readonly string[],
  Args extends readonly RedisArgument[],
  Reply,
>(source: string, decode: (reply: RedisReply) => Reply): Run<Keys, Args, Reply> {
  const [header] = source.split("\n", 1);
  const isReadOnly = header === "#!lua flags=no-writes,allow-key-locking";
  assert(isReadOnly || header === "#!lua flags=allow-key-locking", "a script must lock keys only");
  const hash = knownHash(source);
  let script: Script | undefined;
  return async (redis, keys, args, options) => {
    // On first use: an isolate loads many scripts and runs few of them.
    script ??= scriptOf(stripLua(source), isReadOnly, hash);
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

/** Joins fragments into one script with the flags of the first. Their `Needs` and `Defines` lines determine the order. */
export function joinedSource(first: string, ...others: readonly string[]): string {
  return [first, ...others.map((source) => source.slice(source.indexOf("\n") + 1))].join("");
}

function scriptOf(source: string, isReadOnly: boolean, hash: string | undefined): Script {
  return { source, isReadOnly, sha1: hash ?? bytesToHex(sha1(utf8ToBytes(source))) };
}
