/**
 * @module
 * Lets better-auth keep its sessions, one-time tokens and rate limits in one of the key-value patterns.
 */
import type { Values } from "../../shared/client/patterns/key-value.ts";
import { shortHash } from "../../shared/kernel/short-hash.ts";
import type { Clock } from "../../shared/kernel/time.ts";
import { PLATFORM } from "../runtime/middleware-redis.ts";

/** What better-auth asks of its option `secondaryStorage`. Times are in seconds. */
export interface SecondaryStorage {
  get(key: string): Promise<unknown>;
  set(key: string, value: string, ttl?: number): Promise<void>;
  delete(key: string): Promise<void>;
  /** Of several callers, one gets the value. */
  getAndDelete(key: string): Promise<unknown>;
  /** Counts from 1, and begins again `ttl` after the first call. */
  increment(key: string, ttl: number): Promise<number>;
}

/** The longest `ttlMs` of a key. What should live longer stays until it is deleted: better-auth checks the expiry itself. */
const TTL_S_MAX = 366 * 24 * 60 * 60;

interface Counter {
  readonly count: number;
  readonly untilMs: number;
}

/**
 * The option `secondaryStorage` of better-auth. Every read sees the last write, so a sign-out holds in all Workers at once,
 * unless better-auth's `cookieCache` is on. Keys are stored as hashes, because they can have any characters.
 * Values are not hidden, and contain session tokens.
 *
 * @param values `kv.store(name)`, which needs no Redis; or `kv.quorum`, `kv.ring` or `kv.shards`
 */
export function secondaryStorage(values: Values, clock: Clock = PLATFORM.clock): SecondaryStorage {
  const nameOf = (key: string) => `better-auth:${shortHash(key)}`;
  const expiry = (ttl = 0) =>
    ttl > 0 && ttl <= TTL_S_MAX ? { ttlMs: Math.ceil(ttl * 1_000) } : {};
  return {
    get: (key) => values.get(nameOf(key)),
    set: async (key, value, ttl) => void (await values.set(nameOf(key), value, expiry(ttl))),
    delete: (key) => values.delete(nameOf(key)),
    async getAndDelete(key) {
      const found = await values.entry(nameOf(key));
      if (found === null) return null;
      try {
        await values.delete(nameOf(key), { ifVersion: found.version });
        return found.value;
      } catch (error) {
        if (Object(error).code === "precondition_failed") return null;
        throw error;
      }
    },
    async increment(key, ttl) {
      const counted = (old: Counter | null): Counter =>
        old !== null && old.untilMs > clock()
          ? { ...old, count: old.count + 1 }
          : { count: 1, untilMs: clock() + ttl * 1_000 };
      return (await values.update(nameOf(key), counted, expiry(ttl))).count;
    },
  };
}
