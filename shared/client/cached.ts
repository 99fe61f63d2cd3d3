/**
 * @module
 * Keeps what the caller's own function returns, in the cache of the service.
 *
 * The callers of one process do not share a load by themselves: only the service knows what was forgotten since it began.
 */

import type { CallOptions, TypedCall } from "./call-types.ts";
import type { JsonOf } from "./json-of.ts";
import { CACHED_MS, FORGOTTEN_MAX } from "./limits.ts";
import { storedName } from "./methods/stored-name.ts";
import { type Problem, Refused } from "./problem.ts";

/** `deadlineMs` is for each request to the service, and `signal` for the first one. Only `load` knows how to stop itself. */
export interface CachedOptions extends CallOptions {
  /** How long others get the value, from the beginning of its load on. Default: a minute. */
  readonly ttlMs?: number | undefined;
}

/**
 * Returns what is cached, or what `load` returns, which is then cached.
 *
 * @throws Refused if the service refuses the id, the key or `ttlMs`, and whatever `load` throws
 */
export async function cached<Value>(
  request: TypedCall,
  id: string,
  load: () => Promise<Value>,
  { ttlMs = CACHED_MS, ...options }: CachedOptions = {},
): Promise<JsonOf<Value>> {
  const path = { id };
  const { data, error } = await request("GET /cache-aside/loaded/{id}", { path, ...options });
  throwRefusal(error);
  const isCached = data && data.grant === undefined;
  if (isCached) return data.value as JsonOf<Value>;
  const grant = data?.grant;
  // The service is away, or this caller may not store anything.
  if (!grant) return (await loadJson(load)).value;
  const store = (body: Partial<Loaded<Value>> & { grant?: null }, keptMs: number) =>
    request("PUT /cache-aside/loaded/{id}", {
      path,
      query: { grant, ttlMs: keptMs },
      body,
      deadlineMs: options.deadlineMs,
    });
  let loaded: Loaded<Value>;
  try {
    loaded = await loadJson(load);
  } catch (reason) {
    // Lets the next caller load. Whatever becomes of that, this caller must learn why its own load has failed.
    await store({}, 0).catch(() => undefined);
    throw reason;
  }
  const stored = await store(loaded, ttlMs);
  // The value is too large, for example. Then others are told not to wait for it.
  if (stored.error?.retryable === false) throwRefusal((await store({ grant: null }, ttlMs)).error);
  return loaded.value;
}

interface Loaded<Value> {
  readonly value: JsonOf<Value>;
}

/** Everybody gets what JSON makes of the value, also who has loaded it. `undefined` is left out, and comes back as such. */
async function loadJson<Value>(load: () => Promise<Value>): Promise<Loaded<Value>> {
  return JSON.parse(JSON.stringify({ value: await load() }));
}

/** @throws Refused if the service has not confirmed it. Then call it again */
export async function forget(request: TypedCall, ids: string | readonly string[]): Promise<void> {
  const all = await Promise.all([ids].flat().map(storedName));
  while (all.length > 0) {
    const { error } = await request("POST /cache-aside/invalidate", {
      body: { ids: all.splice(0, FORGOTTEN_MAX) },
    });
    if (error) throw new Refused(error);
  }
}

/** An older version of the service does not have the operation. That is as if there were no service. */
function throwRefusal(error: Problem | undefined): void {
  if (error?.retryable === false && error.code !== "no_such_endpoint") throw new Refused(error);
}
