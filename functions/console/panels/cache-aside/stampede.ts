/** @module A stampede on one uncached price: which readers queried the database, and whether that was correct. */

/**
 * Where a reader got its price:
 *
 * - `cached`: from the cache, possibly after waiting for another reader's load.
 * - `loaded`: from the database, filling the cache.
 * - `direct`: from the database, because the cache is unavailable.
 * - `failed`: the read failed.
 */
export type Source = "cached" | "loaded" | "direct" | "failed";

/** Derives the source from the `Cache-Status` header (RFC 9211). */
export function parseSource(cacheStatus: string | null): Source {
  if (cacheStatus === null) return "failed";
  if (cacheStatus.includes("fwd=bypass")) return "direct";
  return /fwd=miss(?!; collapsed)/.test(cacheStatus) ? "loaded" : "cached";
}

export interface ReaderResult {
  readonly source: Source;
  readonly tookMs: number;
}

export interface Stampede {
  readonly results: readonly ReaderResult[];
}

export const READERS = 200;

/** How long one reader may take to load the price before the next one tries. */
const LOAD_TIMEOUT_MS = 1_500;

export function countReaders({ results }: Stampede, ...sources: readonly Source[]): number {
  return results.filter(({ source }) => sources.includes(source)).length;
}

/**
 * The outcome of a stampede:
 *
 * - `one`: exactly one reader queried the database.
 * - `no_price`: some readers got no price.
 * - `no_cache`: the cache was unavailable, so readers queried the database directly.
 * - `slow`: the database was so slow that further readers queried it.
 * - `broken`: the number of queries violates the guarantee.
 */
export type StampedeOutcome = "one" | "no_price" | "no_cache" | "slow" | "broken";

/** Returns null until all readers have finished. */
export function evaluateStampede(stampede: Stampede): StampedeOutcome | null {
  if (stampede.results.length < READERS) return null;
  if (countReaders(stampede, "failed") > 0) return "no_price";
  if (countReaders(stampede, "direct") > 0) return "no_cache";
  if (countReaders(stampede, "loaded") === 1) return "one";
  const isSlow = stampede.results.some(({ tookMs }) => tookMs >= LOAD_TIMEOUT_MS);
  return isSlow && countReaders(stampede, "loaded") > 1 ? "slow" : "broken";
}
