/**
 * @module
 * Copies of cached values in this isolate's memory, for reads with `maxStaleMs`.
 *
 * Invariants:
 * 1. A copy's age is measured from just before its read was sent, and the copy expires with the value's TTL.
 * 2. Copies are JSON text, so callers share no object.
 * 3. A copy is valid only while its id still has the generation that it had before the read. An eviction deletes the
 *    generation, so it also covers reads in flight. Generations are keyed by id alone, so an invalidation works
 *    whichever client read the id. Another tenant's copy of the same id is merely read again.
 */
import { type BoundedCache, boundedCache } from "../../../kernel/bounded-cache.ts";
import { isolateWide } from "../../../kernel/isolate-wide.ts";
import { LOCAL_BYTES_MAX, LOCAL_COPIES_MAX } from "../../limits.ts";

interface Copy {
  readonly json: string;
  readonly generation: object;
  readonly readAtMs: number;
  readonly expiresAtMs: number;
}

interface LocalCache {
  readonly copies: BoundedCache<Copy>;
  readonly generations: BoundedCache<object>;
}

const CACHE_OPTIONS = { entriesMax: LOCAL_COPIES_MAX, ttlMs: Number.POSITIVE_INFINITY };

/** Shared by all copies of the package, so that the invalidations of one reach the others. */
const localCache = /* @__PURE__ */ isolateWide<LocalCache>("local-copies@1", () => ({
  copies: boundedCache({ ...CACHE_OPTIONS, bytesMax: LOCAL_BYTES_MAX }),
  generations: boundedCache(CACHE_OPTIONS),
}));

export interface LocalScope {
  /** Returns a name that distinguishes the databases, instances, tenants and API keys of one isolate. */
  readonly name: () => string;
  readonly clock: () => number;
}

export interface LocalRead {
  /** The copy, if it is recent enough. */
  readonly json: string | undefined;
  /** Stores a local copy of the value, unless the id has been evicted since this read began. */
  keep(json: string, ttlMs: number): void;
}

/** Begins a read. Call it before any request is sent. */
export function readLocally(
  { name, clock }: LocalScope,
  id: string,
  maxStaleMs: number,
): LocalRead {
  const { copies, generations } = localCache;
  const readAtMs = clock();
  const key = `${name()} ${id}`;
  const generation = generations.get(id, readAtMs) ?? {};
  generations.set(id, generation, readAtMs);
  const getCurrentCopy = () => {
    const copy = copies.get(key, clock());
    return copy?.generation === generation ? copy : undefined;
  };
  const copy = getCurrentCopy();
  const isUsable = copy && readAtMs - copy.readAtMs < maxStaleMs && readAtMs < copy.expiresAtMs;
  return {
    json: isUsable ? copy.json : undefined,
    keep(json, ttlMs) {
      const isEvicted = generations.get(id, clock()) !== generation;
      const hasNewerCopy = (getCurrentCopy()?.readAtMs ?? readAtMs) > readAtMs;
      if (isEvicted || hasNewerCopy) return;
      // A string takes up to two bytes per character.
      const bytes = 2 * (key.length + json.length);
      copies.set(
        key,
        { json, generation, readAtMs, expiresAtMs: readAtMs + ttlMs },
        readAtMs,
        bytes,
      );
    },
  };
}

/**
 * Runs an invalidation. Evicts the local copies both before and after it, because a read in between may still get the
 * old value.
 */
export async function evicting<Result>(
  ids: readonly string[],
  invalidate: () => Promise<Result>,
): Promise<Result> {
  const evict = () => {
    for (const id of ids) localCache.generations.delete(id);
  };
  evict();
  try {
    return await invalidate();
  } finally {
    evict();
  }
}
