/**
 * @module
 * The first request of a read. The lease script reads the entry and, on a miss, takes the lease in the same round trip.
 * However, a hit through the script costs two commands, whereas a plain GET costs one. Each isolate therefore tracks
 * the entries that it expects to be cached, and reads them with GET. A wrong expectation costs a round trip or a
 * command, but never changes the result.
 */
import type { BoundedCache, BoundedCacheOptions } from "../../shared/kernel/bounded-cache.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { RedisCallOptions } from "../../shared/redis/port.ts";
import type { Deps } from "../runtime/deps.ts";
import type { CacheEntry } from "./entry.ts";
import { STALE_IF_ERROR_MS } from "./freshness.ts";
import { getEntry, type LeaseResult } from "./redis/cache.ts";
import { dataKey, type ItemRef } from "./redis/keys.ts";

export const EXPECTED_HITS_CACHE: BoundedCacheOptions = {
  entriesMax: 5_000,
  ttlMs: Number.POSITIVE_INFINITY,
};

export interface LookupContext extends Pick<Deps, "redis" | "clock"> {
  /** Redis expiry time of each entry that this isolate has read or stored, by key. */
  readonly expectedHits: BoundedCache<number>;
}

interface LookupOptions extends RedisCallOptions {
  /** Runs the lease script. Null for a caller that may not store anything. */
  readonly lease: (() => Promise<LeaseResult>) | null;
}

export async function lookUp(
  context: LookupContext,
  item: ItemRef,
  { lease, ...options }: LookupOptions,
): Promise<LeaseResult> {
  const { redis, clock, expectedHits } = context;
  const get = async (): Promise<LeaseResult> => {
    const cached = await getEntry(redis, item, options);
    if (cached === "none") return { kind: "none" };
    return { kind: "entry", entry: cached === "unusable" ? null : cached };
  };
  const fallBackToGet = (error: unknown) => {
    // A full or read-only database rejects the script, but can still serve hits.
    if (error instanceof UpstreamError && error.fault === "refused") return get();
    throw error;
  };
  const key = dataKey(item);
  const isHitExpected = clock() < (expectedHits.get(key, clock()) ?? 0);
  const result = await (isHitExpected || lease === null ? get() : lease().catch(fallBackToGet));
  if (result.kind === "entry" && result.entry !== null) expectHit(context, item, result.entry);
  else expectedHits.delete(key);
  return result;
}

/** Records that the entry is now in Redis. */
export function expectHit(
  { clock, expectedHits }: Omit<LookupContext, "redis">,
  item: ItemRef,
  { version, freshUntilMs }: CacheEntry,
): void {
  const staleMs = item.kind === "loaded" || version === null ? 0 : STALE_IF_ERROR_MS;
  expectedHits.set(dataKey(item), freshUntilMs + staleMs, clock());
}

/** Records that both the item and the loaded value with this id are being invalidated. */
export function expectMiss(expectedHits: LookupContext["expectedHits"], item: ItemRef): void {
  for (const kind of ["item", "loaded"] as const) expectedHits.delete(dataKey({ ...item, kind }));
}
