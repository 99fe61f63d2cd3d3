/**
 * @module
 * A small cache, bounded by entry count and age, that may live as long as the isolate. Never store a promise in it: the
 * platform cancels a promise together with the request that created it. If the clock moves backwards, entries with a
 * future timestamp count as expired, because their age is unknown.
 */
export interface BoundedCacheOptions {
  readonly entriesMax: number;
  readonly ttlMs: number;
  /** Limit on the sum of the `bytes` arguments passed to `set`. */
  readonly bytesMax?: number;
}

export interface BoundedCache<Value> {
  get(key: string, nowMs: number): Value | undefined;
  /** Evicts the oldest entries if the cache is full. A value larger than `bytesMax` is not stored. */
  set(key: string, value: Value, nowMs: number, bytes?: number): void;
  delete(key: string): void;
}

interface CacheEntry<Value> {
  readonly value: Value;
  readonly sinceMs: number;
  readonly bytes: number;
}

export function boundedCache<Value>(options: BoundedCacheOptions): BoundedCache<Value> {
  const { entriesMax, ttlMs, bytesMax = Number.POSITIVE_INFINITY } = options;
  const entries = new Map<string, CacheEntry<Value>>();
  let usedBytes = 0;
  const remove = (key: string) => {
    usedBytes -= entries.get(key)?.bytes ?? 0;
    entries.delete(key);
  };
  return {
    get(key, nowMs) {
      const entry = entries.get(key);
      if (entry === undefined) return undefined;
      const ageMs = nowMs - entry.sinceMs;
      if (ageMs >= 0 && ageMs < ttlMs) return entry.value;
      remove(key);
      return undefined;
    },
    set(key, value, nowMs, bytes = 0) {
      remove(key);
      if (bytes > bytesMax) return;
      for (const oldest of entries.keys()) {
        if (entries.size < entriesMax && usedBytes + bytes <= bytesMax) break;
        remove(oldest);
      }
      entries.set(key, { value, sinceMs: nowMs, bytes });
      usedBytes += bytes;
    },
    delete: remove,
  };
}
