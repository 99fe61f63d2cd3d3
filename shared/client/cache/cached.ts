/**
 * @module
 * `kv.cached` and `kv.forget`: caches the result of the caller's own function.
 *
 * Callers in one process do not share a load directly, because only the service knows whether the id was invalidated since
 * the load began.
 */

import { throttledWarning } from "../../kernel/warn-throttled.ts";
import type { CallOptions, TypedCall } from "../call-types.ts";
import type { JsonOf } from "../json-of.ts";
import { CACHED_MS, CACHED_MS_MAX, FORGOTTEN_MAX } from "../limits.ts";
import { clock } from "../platform.ts";
import { isUnavailable, type Problem, Refused } from "../problem.ts";
import { awaitValueOrGrant, holdLease, LOAD_MS_MAX } from "./lease.ts";
import { evicting, type LocalScope, readLocally } from "./local-copies.ts";
import { storedCacheId } from "./stored-id.ts";

const warn = /* @__PURE__ */ throttledWarning(clock);

export interface CachedOptions extends CallOptions {
  /** How long the value is cached, counted from the start of its load. At most 366 days. Default: a minute. */
  readonly ttlMs?: number | undefined;
  /**
   * Lets the call return a copy from this isolate's memory, without any request, if the copy was read less than this long ago. A
   * `forget` in another isolate then takes up to this long to show; one in this isolate shows at once. A copy also ends with the
   * value's TTL, which for a value that another caller loaded relies on this clock agreeing with Redis's. Each caller gets its own
   * object, and copies do not count in the hit statistics. Default: 0, which always reads the shared cache.
   *
   * A loaded value is copied even if the shared cache cannot store it, as during an outage.
   * An isolate keeps up to 5,000 copies and 8 MiB in total, and evicts the oldest.
   */
  readonly maxStaleMs?: number | undefined;
  /**
   * Limits each request to the cache, and the wait for another caller's load, after which this caller loads too. By default it
   * waits for as long as that load runs, at most five minutes.
   */
  readonly deadlineMs?: number | undefined;
  /** Ends the wait for the cache or for another caller's load. To cancel your own load, use the signal inside `load`. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Returns the cached value. On a miss, calls `load` and caches its result.
 *
 * @throws Refused if an option is invalid, if the id, the API key or the Redis token is rejected, and whatever `load` throws
 */
export async function cached<Value>(
  request: TypedCall,
  givenId: string,
  load: () => Value | PromiseLike<Value>,
  { ttlMs = CACHED_MS, maxStaleMs = 0, ...options }: CachedOptions = {},
  scope?: LocalScope,
): Promise<JsonOf<Value>> {
  if (!Number.isFinite(maxStaleMs) || maxStaleMs < 0) throw badMaxStale(maxStaleMs);
  // Checked as text, like the query that it becomes: it may come from an environment variable.
  if (!/^\d+$/.test(String(ttlMs)) || ttlMs > CACHED_MS_MAX) throw badTtl();
  const id = await storedCacheId(givenId);
  options.signal?.throwIfAborted();
  const local = scope && maxStaleMs > 0 ? readLocally(scope, id, maxStaleMs) : undefined;
  if (local?.json !== undefined) return JSON.parse(local.json).value;
  const withTtl = local && "true";
  const { data, error } = await awaitValueOrGrant(request, id, { ...options, withTtl });
  report(error);
  const isCached = data && data.grant === undefined && data.cursor === undefined;
  if (isCached && data.ttlMs) local?.keep(JSON.stringify({ value: data.value }), data.ttlMs);
  if (isCached) return data.value as JsonOf<Value>;
  const grant = data?.grant;
  const keeping = (loaded: Loaded<Value>) => {
    local?.keep(JSON.stringify(loaded), ttlMs);
    return loaded.value;
  };
  // The cache is unavailable, the wait is over, or this caller may not store anything.
  if (!grant) return keeping(await loadJson(load));
  const startedAtMs = clock();
  const store = async (body: Partial<Loaded<Value>> & { grant?: null }, keptMs: number) => {
    const put = (loadMs?: number) =>
      request("PUT /cache-aside/loaded/{id}", {
        path: { id },
        query: { grant, ttlMs: keptMs, ...(loadMs && { loadMs }) },
        body,
        deadlineMs: options.deadlineMs,
      });
    const loadMs = Math.min(Math.ceil(clock() - startedAtMs), LOAD_MS_MAX);
    // Only a load that uses up much of the TTL can expire before its waiters poll.
    if (keptMs === 0 || 2 * loadMs <= keptMs) return await put();
    const result = await put(loadMs);
    // An older service takes no `loadMs`.
    return result.error?.code === "bad_query" ? await put() : result;
  };
  const stopHeartbeats = holdLease(request, id, grant);
  let loaded: Loaded<Value>;
  try {
    loaded = await loadJson(load).finally(stopHeartbeats);
  } catch (reason) {
    // Lets the next caller load. Even if that fails, this caller must get its loader's error.
    await store({}, 0).catch(() => undefined);
    throw reason;
  }
  const stored = await store(loaded, ttlMs);
  // For example, the value is too large. Then others are told not to wait for it.
  if (stored.error?.retryable === false) report((await store({ grant: null }, ttlMs)).error);
  else report(stored.error);
  // A value that was invalidated during its load is known to be outdated.
  return stored.data?.stored === false ? loaded.value : keeping(loaded);
}

function badMaxStale(given: unknown): Refused {
  const shown = typeof given === "string" ? `"${given}"` : String(given);
  const detail = `maxStaleMs must be a finite number of milliseconds, 0 or more, not ${shown}.`;
  return new Refused({ code: "bad_query", status: 400, retryable: false, detail });
}

/** The error that the service would return after the load. */
function badTtl(): Refused {
  const [at, message] = ["query.ttlMs", `must be an integer between 0 and ${CACHED_MS_MAX}`];
  const [detail, errors] = [`${at} ${message}.`, [{ at, message }]];
  return new Refused({ code: "bad_query", status: 400, retryable: false, detail, errors });
}

interface Loaded<Value> {
  readonly value: JsonOf<Value>;
}

/** Every caller, including the loader, gets the value after a JSON round trip. `undefined` is omitted, and so preserved. */
async function loadJson<Value>(load: () => Value | PromiseLike<Value>): Promise<Loaded<Value>> {
  return JSON.parse(JSON.stringify({ value: await load() }));
}

/** @throws Refused if the service did not confirm the invalidation. Retry the call */
export async function forget(request: TypedCall, ids: string | readonly string[]): Promise<void> {
  const given = [ids].flat();
  // Most ids are stored as they are given, so their copies are gone before this function first yields.
  await evicting(given, async () => {
    const all = await Promise.all(given.map(storedCacheId));
    await evicting(all, () => invalidate(request, all));
  });
}

async function invalidate(request: TypedCall, ids: readonly string[]): Promise<void> {
  for (let from = 0; from < ids.length; from += FORGOTTEN_MAX) {
    const { error } = await request("POST /cache-aside/invalidate", {
      body: { ids: ids.slice(from, from + FORGOTTEN_MAX) },
    });
    if (error) throw new Refused(error);
  }
}

/** Logs an outage, and throws any other failure. An older service without the operation counts as an outage. */
function report(error: Problem | undefined): void {
  if (!error) return;
  if (!isUnavailable(error) && error.code !== "no_such_endpoint") throw new Refused(error);
  warn(`kv.cached could not use the cache, so it runs its loader. ${error.detail}`);
}
