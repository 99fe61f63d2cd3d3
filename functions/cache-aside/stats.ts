import { orNull } from "../../shared/kernel/errors.ts";
import type { PostgresPort } from "../../shared/postgres/port.ts";
import { metricsTotals } from "../http/metrics/hub-client.ts";
import type { Deps } from "../runtime/deps.ts";
import { countPending } from "./outbox.ts";

/** The events that the pattern counts in the metrics, under `METRICS_SUBJECT`. */
export type CacheEvent = "hits" | "misses" | "stale" | "fills" | "coalesced" | "databaseQueries";

export const METRICS_SUBJECT = "cache-aside";

export interface Stats extends Readonly<Record<CacheEvent, number>> {
  /** Null if Postgres, which holds the outbox, is unavailable or not configured. */
  readonly outboxPending: number | null;
}

/**
 * Reads this deployment's cache statistics. Does not call Redis, because operators need these numbers during a Redis
 * outage.
 */
export async function readStats(deps: Deps, postgres: PostgresPort | null): Promise<Stats> {
  const [totals, outboxPending] = await Promise.all([
    metricsTotals(deps.isolate, deps),
    postgres && orNull(() => countPending(postgres, deps.config.instance)),
  ]);
  const events = totals[METRICS_SUBJECT] ?? {};
  const total = (count: CacheEvent) => events[`event:${count}`] ?? 0;
  return {
    hits: total("hits"),
    misses: total("misses"),
    stale: total("stale"),
    fills: total("fills"),
    coalesced: total("coalesced"),
    databaseQueries: total("databaseQueries"),
    outboxPending,
  };
}
