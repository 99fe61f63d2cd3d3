/**
 * @module
 * Lets better-auth store its sessions, one-time tokens and rate limits in one of the key-value patterns.
 */
import type { Store } from "../../shared/client/patterns/bloom-sstable/methods.ts";
import type { Values } from "../../shared/client/patterns/key-value/methods.ts";
import { asRecord } from "../../shared/kernel/as-record.ts";
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { PLATFORM } from "../runtime/main-redis.ts";

/** The interface of better-auth's `secondaryStorage` option. Times are in seconds. */
export interface SecondaryStorage {
  get(key: string): Promise<unknown>;
  set(key: string, value: string, ttl?: number): Promise<void>;
  delete(key: string): Promise<void>;
  /** Of several concurrent callers, only one gets the value. */
  getAndDelete(key: string): Promise<unknown>;
  /** Counts from 1, in a fixed window that ends `ttl` after the first call. */
  increment(key: string, ttl: number): Promise<number>;
}

/**
 * The longest TTL that the stores accept. A value with a longer TTL is stored without one, because better-auth checks
 * the expiry itself.
 */
const TTL_S_MAX = 366 * 24 * 60 * 60;

/**
 * Maximum number of `increment` attempts. A second attempt is needed after an expired `Counter` has been deleted from
 * the key.
 */
const INCREMENT_ATTEMPTS_MAX = 2;

type Storage = Pick<Values, "get" | "entry" | "set" | "update" | "delete"> & {
  readonly increment?: Store["increment"] | undefined;
};

/** The stored form of a count when the store has no `increment`. `increment` stores a plain number. */
interface Counter {
  readonly count: number;
  readonly untilMs: number;
}

/**
 * Implements better-auth's `secondaryStorage` option. Every read sees the last write, so a sign-out takes effect in all
 * Workers at once, unless better-auth's `cookieCache` is on. Keys are stored as hashes, because they can have any
 * characters. Values are not hidden, and contain session tokens.
 *
 * @param values `kv.store(name)`, which needs no Redis and counts atomically; or `kv.quorum`, `kv.ring` or `kv.shards`,
 * which count by compare-and-swap, so that better-auth's rate limiter needs retries during a burst from one address
 */
export function secondaryStorage(
  values: Storage,
  clock: () => number = PLATFORM.clock,
): SecondaryStorage {
  const storageKey = (key: string) => `better-auth:${shortHash(key)}`;
  const expiry = (ttl = 0): { ttlMs?: number } =>
    ttl > 0 && ttl <= TTL_S_MAX ? { ttlMs: Math.ceil(ttl * 1_000) } : {};
  return {
    get: (key) => values.get(storageKey(key)),
    set: async (key, value, ttl) => void (await values.set(storageKey(key), value, expiry(ttl))),
    delete: (key) => values.delete(storageKey(key)),
    async getAndDelete(key) {
      const entry = await values.entry(storageKey(key));
      if (entry === null) return null;
      return (await deleteIfUnchanged(values, storageKey(key), entry.version)) ? entry.value : null;
    },
    async increment(key, ttl) {
      const name = storageKey(key);
      const { ttlMs } = expiry(ttl);
      /** Counts by compare-and-swap, which is slow under contention. */
      const update = async (options = expiry(ttl)) => {
        const incrementCounter = (previous: Counter | number | null): Counter => {
          const isWindowOpen =
            typeof previous === "object" && previous !== null && previous.untilMs > clock();
          if (isWindowOpen) return { ...previous, count: previous.count + 1 };
          const count = typeof previous === "number" ? previous + 1 : 1;
          return { count, untilMs: clock() + ttl * 1_000 };
        };
        return (await values.update(name, incrementCounter, options)).count;
      };
      if (values.increment === undefined || ttlMs === undefined) return await update();
      for (let attempt = 0; attempt < INCREMENT_ATTEMPTS_MAX; attempt += 1) {
        try {
          return await values.increment(name, { ttlMs });
        } catch (error) {
          if (asRecord(error)["code"] !== "not_a_number") throw error;
        }
        // The key holds a `Counter`, which keeps counting until its window ends.
        const stored = await values.entry<Counter | number>(name);
        if (stored === null || typeof stored.value === "number") continue;
        const remainingMs = stored.value.untilMs - clock();
        if (remainingMs > 0) return await update({ ttlMs: remainingMs });
        await deleteIfUnchanged(values, name, stored.version);
      }
      return await update();
    },
  };
}

async function deleteIfUnchanged(values: Storage, key: string, version: string): Promise<boolean> {
  try {
    await values.delete(key, { ifVersion: version });
    return true;
  } catch (error) {
    if (asRecord(error)["code"] === "precondition_failed") return false;
    throw error;
  }
}
