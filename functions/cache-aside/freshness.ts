/**
 * @module
 * How long a cached entry may be served, and which read refreshes it.
 *
 * Invalidation removes entries that this service has changed. The ages below limit how long a change by another program
 * goes unnoticed:
 *
 *     loaded ── fresh ── [early] ──│── revalidate ──│── last resort ──│ gone
 *                            fresh until        + 30 s            + 5 min
 *
 * - early: served. Near expiry, some reads also refresh the entry in the background, so that it rarely becomes stale.
 *   The slower the load, the earlier the refresh (XFetch: Vattani, Chierichetti, Lowenstein, VLDB 2015).
 * - revalidate: served stale, and refreshed in the background (RFC 5861 section 3).
 * - last resort: reloaded before responding. Served stale only if that fails or another read is loading (section 4).
 *
 * The absence of an item is cached for a few seconds, and never served stale.
 */
import type { Random } from "../../shared/kernel/time.ts";
import type { CacheEntry } from "./entry.ts";

export const FRESH_MS = 60_000;
export const ABSENT_FRESH_MS = 5_000;
export const REVALIDATE_MS = 30_000;
export const STALE_IF_ERROR_MS = 300_000;

/** Freshness varies randomly by up to this fraction, so that entries loaded together do not expire together. */
export const FRESHNESS_JITTER = 0.1;

/** XFetch's beta. Values above 1 refresh entries earlier, values below 1 later. */
const XFETCH_BETA = 1;

export type Freshness = "fresh" | "early" | "revalidate" | "last_resort" | "gone";

export function classifyFreshness(entry: CacheEntry, nowMs: number, random: Random): Freshness {
  const remainingFreshMs = entry.freshUntilMs - nowMs;
  if (entry.version === null) return remainingFreshMs > 0 ? "fresh" : "gone";
  if (remainingFreshMs > 0) {
    // 1 - random() is in (0, 1], so the logarithm is finite.
    const headStartMs = entry.loadMs * XFETCH_BETA * -Math.log(1 - random());
    return headStartMs >= remainingFreshMs ? "early" : "fresh";
  }
  if (-remainingFreshMs < REVALIDATE_MS) return "revalidate";
  return -remainingFreshMs < STALE_IF_ERROR_MS ? "last_resort" : "gone";
}

export interface Lifetime {
  /** How long the entry is fresh, measured from the load. */
  readonly freshMs: number;
  /** TTL in Redis, which includes the time during which the entry may be served stale. */
  readonly retentionMs: number;
}

export function pickLifetime(isAbsent: boolean, random: Random): Lifetime {
  const meanMs = isAbsent ? ABSENT_FRESH_MS : FRESH_MS;
  const freshMs = Math.round(meanMs * (1 - FRESHNESS_JITTER + 2 * FRESHNESS_JITTER * random()));
  return { freshMs, retentionMs: freshMs + (isAbsent ? 0 : STALE_IF_ERROR_MS) };
}
