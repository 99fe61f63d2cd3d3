/**
 * @module
 * Routes each command to the primary. Upstash lets any replica of a database serve a plain read, however stale it
 * is (Upstash docs, "Replication"). Every command must therefore be listed here, and unlisted commands are rejected.
 */
import type { RedisArgument } from "./port.ts";

const commandSet = (names: string): ReadonlySet<string> => new Set(names.split(" "));

/** Commands that only the primary accepts. */
const WRITE_COMMANDS = commandSet(
  "DEL EVAL FLUSHALL GETEX HDEL HINCRBY HSET INCR LPUSH MSET PERSIST PEXPIRE PEXPIREAT RENAME RPUSH SADD SET SREM UNLINK XADD ZADD ZREM",
);

/** Commands that read no key, so any server can handle them. */
const KEYLESS_COMMANDS = commandSet("ECHO INFO PING REPLICAOF TIME WAIT");

/** Reads whose first argument is their only key. */
const SINGLE_KEY_READS = commandSet(
  "GET HEXISTS HGET HGETALL HKEYS HLEN HMGET HVALS LRANGE PEXPIRETIME PTTL SMEMBERS TYPE XLEN XRANGE ZCARD ZRANGE ZSCORE",
);

/** Reads whose arguments are all keys. */
const MULTI_KEY_READS = commandSet("EXISTS MGET");

type Args = readonly [string, ...RedisArgument[]];

export type Route =
  /** `isRead` means that the command is read-only, and therefore safe to resend. */
  | { readonly kind: "command"; readonly args: Args; readonly isRead: boolean }
  /** The read is wrapped in `plain-read.lua`, which costs one extra command. */
  | { readonly kind: "script"; readonly keys: readonly string[]; readonly args: Args };

/**
 * @param mayBeBehind the caller accepts a replica's reply
 * @throws TypeError if a replica could serve the command and the caller does not accept that
 */
export function routeCommand(args: Args, mayBeBehind: boolean): Route {
  const [name, ...rest] = args;
  const isRead = SINGLE_KEY_READS.has(name) || MULTI_KEY_READS.has(name);
  if (mayBeBehind || WRITE_COMMANDS.has(name) || KEYLESS_COMMANDS.has(name))
    return { kind: "command", args, isRead };
  // Without options `GETEX` changes nothing, but Upstash treats it as a write.
  if (name === "GET") return { kind: "command", args: ["GETEX", ...rest], isRead };
  if (isRead) {
    const keys = (MULTI_KEY_READS.has(name) ? rest : rest.slice(0, 1)).map(String);
    return { kind: "script", keys, args: [name, ...rest.slice(keys.length)] };
  }
  throw new TypeError(
    `A replica may serve ${name}. List it in shared/redis/routing.ts, or pass mayBeBehind.`,
  );
}
