/** @module A stampede on one uncached price: which readers queried the database, and whether that was correct. */

/**
 * - `cached`: from the cache, perhaps after a moment because another reader was loading it.
 * - `loaded`: from the database, for the cache.
 * - `direct`: from the database, because the cache does not answer.
 * - `failed`: no price.
 */
export type Source = "cached" | "loaded" | "direct" | "failed";

/** As the service says in `Cache-Status` (RFC 9211). */
export function sourceOf(cacheStatus: string | null): Source {
  if (cacheStatus === null) return "failed";
  if (cacheStatus.includes("fwd=bypass")) return "direct";
  return /fwd=miss(?!; collapsed)/.test(cacheStatus) ? "loaded" : "cached";
}

export interface ReaderResult {
  readonly source: Source;
  readonly tookMs: number;
}

export interface Rush {
  readonly answers: readonly ReaderResult[];
}

export const READERS = 200;

/** A reader that loads the price has so long. Then the next one may try. */
const LOADING_MS = 1_500;

export function countOf({ answers }: Rush, ...sources: readonly Source[]): number {
  return answers.filter(({ source }) => sources.includes(source)).length;
}

/**
 * - `one`: one reader asked the database.
 * - `no_price`: some readers got no price.
 * - `no_cache`: the cache did not answer, so readers asked the database themselves.
 * - `slow`: the database needed so long that more readers asked it.
 * - `broken`: more readers than promised asked it.
 */
export type StampedeOutcome = "one" | "no_price" | "no_cache" | "slow" | "broken";

/** Null until all readers have their answer. */
export function verdictOn(rush: Rush): StampedeOutcome | null {
  if (rush.answers.length < READERS) return null;
  if (countOf(rush, "failed") > 0) return "no_price";
  if (countOf(rush, "direct") > 0) return "no_cache";
  if (countOf(rush, "loaded") === 1) return "one";
  const isSlow = rush.answers.some(({ tookMs }) => tookMs >= LOADING_MS);
  return isSlow && countOf(rush, "loaded") > 1 ? "slow" : "broken";
}
