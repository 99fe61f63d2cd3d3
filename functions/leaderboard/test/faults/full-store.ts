/**
 * @module
 * Simulates a store that fills up in the middle of a script, as a store with a data limit does (Upstash docs, "ERR DB
 * capacity quota exceeded", "ERR max single record size exceeded"). Plain Redis rejects such a script before it starts.
 *
 * With `bytesLeft`, writes that need no additional room succeed. With `writes`, the store rejects every later write
 * except deletions.
 */
import { sha1 } from "@noble/hashes/legacy.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import type { RedisPort } from "../../../../shared/redis/port.ts";

export type Limit = { readonly error: string } & (
  | {
      readonly bytesLeft: number;
      /** The 1-based index of the script key that the limit applies to, or null for all keys together. */
      readonly key: number | null;
    }
  | { readonly writes: number }
);

const LIMITED_STORE = `
local store, limited = redis, LIMITED
local redis = setmetatable({}, { __index = store })
local function growth(name, key, ...)
  if is_counted then return string.find(' HSET INCR SET ZADD ', ' ' .. name .. ' ', 1, true) and 1 or 0 end
  local rest, bytes = { ... }, 0
  if name == 'SET' then return #rest[1] - store.call('STRLEN', key) end
  if name == 'DEL' then return -store.call('STRLEN', key) end
  if name == 'ZADD' then return store.call('ZSCORE', key, rest[2]) and 0 or #rest[2] end
  if name == 'ZREM' then return store.call('ZSCORE', key, rest[1]) and -#rest[1] or 0 end
  if name ~= 'HSET' and name ~= 'HDEL' then return 0 end
  for i = 1, #rest, name == 'HSET' and 2 or 1 do
    local old = store.call('HGET', key, rest[i])
    bytes = bytes + (name == 'HSET' and #rest[i] + #rest[i + 1] or 0) - (old and #rest[i] + #old or 0)
  end
  return bytes
end
function redis.pcall(...)
  if not limited or select(2, ...) == limited then
    local grown = growth(...)
    if grown > 0 and grown > left then return { err = 'ERROR' } end
    left = left - grown
  end
  return store.pcall(...)
end
function redis.call(...)
  local reply = redis.pcall(...)
  if type(reply) == 'table' and reply.err then error(reply) end
  return reply
end
`;

/** @param limit null for no limit */
export function withLimit(port: RedisPort, limit: () => Limit | null): RedisPort {
  return {
    command: (args, options) => port.command(args, options),
    script(script, keys, args, options) {
      const present = limit();
      if (present === null || script.isReadOnly) return port.script(script, keys, args, options);
      const isCounted = "writes" in present;
      const key = isCounted || present.key === null ? "nil" : `KEYS[${present.key}]`;
      const store = LIMITED_STORE.replace("ERROR", present.error)
        .replace("LIMITED", key)
        .replaceAll("\n", " ");
      const left = isCounted ? present.writes : present.bytesLeft;
      const front = `local left, is_counted = ${left}, ${isCounted} ${store}`;
      const source = script.source.replace("\n", `\n${front}\n`);
      const limited = { ...script, source, sha1: bytesToHex(sha1(utf8ToBytes(source))) };
      return port.script(limited, keys, args, options);
    },
  };
}
