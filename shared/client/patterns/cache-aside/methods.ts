/**
 * @module
 * `kv.cached`, `kv.forget` and `kv.items`: a Redis cache in front of your own data, or of JSON in Postgres.
 */

import type { Service } from "../../call/call.ts";
import { dispatcher, requester } from "../../methods/invoke.ts";
import type { JsonOf } from "../../methods/json-of.ts";
import {
  CALL_OPTIONS,
  callback,
  key,
  keyOrKeys,
  options,
  withChecks,
} from "../../methods/signature.ts";
import { createValues, type Values, withTyped } from "../key-value/methods.ts";
import { valueSignatures } from "../key-value/signatures.ts";
import { type CachedOptionsFor, cached, forget } from "./cached.ts";

export interface CacheAsideApi {
  /**
   * Returns the value cached under `id`. On a miss it calls `load`, and caches the result for a minute or for `ttlMs`.
   * Concurrent callers, in any isolate, wait for one load. The value passes through JSON, so a `Date` comes back as a string.
   * If the cache is unavailable, every call without a copy in memory loads: at once, or after a timeout, which is 2.5 s for a
   * service that does not respond.
   *
   * Callers that wait for a load receive its result even if it took longer than `ttlMs`, and may receive it if `forget`
   * was called after they began. A loader that blocks the event loop for more than 3 s cannot renew its lease, so
   * another caller may load too. A value of more than 256 KiB is not cached, which logs a warning.
   *
   * If `load` throws, its caller gets the error and a waiting caller loads. After a second failure, the others all run
   * their own loaders. A client whose API key is read-only cannot fill the cache, so it loads on every miss.
   *
   * A loader may call `kv.cached` for other IDs, and gets neither an expired value nor a copy from memory. A call for its
   * own ID skips the cache and logs a warning. Detecting either after the loader's first `await` needs Node.js or
   * `nodejs_compat`; without them, a call for its own ID waits until its
   * `deadlineMs` and logs a warning after 3 seconds. Two loaders that read each other's ID also wait that long, and log
   * a warning after 10 seconds.
   *
   * @example
   * const user = await kv.cached(`user:${id}`, () => db.findUser(id), { ttlMs: 300_000 });
   * const profile = await kv.cached(name, () => db.findProfile(name), {
   *   ttlMs: (found) => (found ? 3_600_000 : 0),
   * });
   * const flags = await kv.cached("flags", () => db.flags(), { maxStaleMs: 5_000 }); // may come from memory
   * const rates = await kv.cached("rates", fetchRates, { staleWhileRevalidateMs: 3_600_000 }); // refreshed in the background
   */
  cached<Value>(
    id: string,
    load: () => Value | PromiseLike<Value>,
    options?: CachedOptionsFor<Value>,
  ): Promise<JsonOf<Value>>;
  /**
   * Invalidates cached values. Call it after changing the data that `load` reads: no later read gets an older value,
   * except in another isolate within its `maxStaleMs`. This requires that `load` reads fresh data, which Hyperdrive's query
   * cache, read replicas and Workers KV do not guarantee. IDs are matched exactly, so `"p*"` is not a wildcard.
   *
   * @example
   * await db.updateUser(id, changes);
   * await kv.forget(`user:${id}`);
   */
  forget(ids: string | readonly string[]): Promise<void>;
  /** JSON values stored in Postgres and read through the cache. */
  readonly items: Items;
}

export interface Items<Stored = unknown> extends Values<object, object, Stored> {
  /**
   * Returns the same items, with a type for their values. The type is not checked at run time.
   *
   * @example
   * const books = kv.items.typed<Book>();
   */
  typed<Value>(): Items<Value>;
}

const SIGNATURES = {
  cached: [
    key,
    callback,
    options(["ttlMs", "maxStaleMs", "staleWhileRevalidateMs", ...CALL_OPTIONS]),
  ],
  forget: [keyOrKeys],
};
const ITEM_SIGNATURES = /* @__PURE__ */ valueSignatures({ hasKeyOptions: false });

export function cacheAsideApi(service: Service): CacheAsideApi {
  const dispatch = dispatcher(service);
  const request = requester(dispatch);
  const { url, database, clock, keepAlive, runtime, shareTimers, tenant } = service;
  const name = () => JSON.stringify([url, service.key, tenant, database]);
  const scope = { name, clock, keepAlive, runtime, shareTimers, tenant };
  return withChecks<CacheAsideApi>(SIGNATURES, {
    cached: (id, load, given) => cached(request, id, load, given, scope),
    forget: (ids) => forget(request, ids),
    items: withTyped(withChecks(ITEM_SIGNATURES, createValues(service, "/cache-aside/items/{id}"))),
  });
}
