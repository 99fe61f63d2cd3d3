/**
 * @module
 * The outbox: items whose old value may still be in the cache, because Redis has not confirmed its removal.
 *
 * The statement that writes an item also adds its outbox row, so the item is invalidated even if the Worker dies after
 * the write: later requests find the row (`outbox-scheduler.ts`). Invariants:
 *
 * 1. A row is deleted only after Redis has confirmed a DEL that began after the write.
 * 2. A row carries the version of its item's latest write, so confirming an older write cannot delete it.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { PostgresPort } from "../../shared/postgres/port.ts";
import { ABANDONED_AFTER_MS, TOMBSTONE_TTL_MS } from "./postgres/items.ts";
import { invalidateItems } from "./redis/cache.ts";
import type { ItemRef } from "./redis/keys.ts";
import type { CacheStores } from "./stores.ts";

/** Maximum number of abandoned rows that one run invalidates. */
const ABANDONED_ROWS_MAX = 200;

/**
 * Maximum number of tombstones that one run deletes. This is more than one batch of writes can create, so tombstones do
 * not accumulate.
 */
const TOMBSTONES_MAX = 2_000;

/** Counting stops at this limit, so that a large backlog does not slow down the query. */
const PENDING_COUNT_MAX = 100_000;

/** A written item whose old value may still be cached. */
export interface PendingInvalidation {
  readonly item: ItemRef;
  readonly version: string;
}

type OutboxStores = Pick<CacheStores, "redis" | "postgres" | "attempts">;

/** Skips rows that a write has locked, because they are about to get a newer version. */
const CLEAN_OUTBOX_SQL = `WITH done AS (
  SELECT * FROM unnest($2::text[], $3::text[], $4::bigint[]) AS d (tenant, id, version)
), settled AS (
  SELECT o.tenant, o.id FROM done d
  JOIN edge_kv_items_outbox o ON o.instance = $1 AND o.tenant = d.tenant AND o.id = d.id
  WHERE o.version <= d.version
  FOR UPDATE OF o SKIP LOCKED
), deleted AS (
  DELETE FROM edge_kv_items_outbox o USING settled s WHERE o.instance = $1 AND o.tenant = s.tenant AND o.id = s.id
), dead AS (
  SELECT tenant, id FROM edge_kv_items
  WHERE instance = $1 AND deleted_at IS NOT NULL AND updated_at < now() - $5 * interval '1 millisecond'
  ORDER BY updated_at LIMIT ${TOMBSTONES_MAX} FOR UPDATE SKIP LOCKED
), collected AS (
  DELETE FROM edge_kv_items i USING dead d WHERE i.instance = $1 AND i.tenant = d.tenant AND i.id = d.id
)
SELECT tenant, id, version FROM edge_kv_items_outbox o
WHERE instance = $1 AND queued_at <= now() - $6 * interval '1 millisecond'
  AND NOT EXISTS (SELECT FROM done d WHERE d.tenant = o.tenant AND d.id = o.id)
ORDER BY queued_at LIMIT ${ABANDONED_ROWS_MAX}`;

export interface SettleOptions {
  /**
   * Minimum age at which another write's row counts as abandoned. A newer row probably belongs to a request that is
   * still running and will complete the invalidation itself.
   */
  readonly abandonedAfterMs?: number;
  readonly tombstoneTtlMs?: number;
}

/**
 * Deletes old tombstones, and the rows of writes whose invalidation Redis has confirmed. Then invalidates a batch of
 * items whose rows were abandoned by other writes, and returns that batch so that the next call can delete its rows.
 */
export async function processOutbox(
  { redis, postgres, attempts }: OutboxStores,
  instance: string,
  confirmed: readonly PendingInvalidation[],
  { abandonedAfterMs = ABANDONED_AFTER_MS, tombstoneTtlMs = TOMBSTONE_TTL_MS }: SettleOptions = {},
): Promise<readonly PendingInvalidation[]> {
  const rows = await postgres.query(CLEAN_OUTBOX_SQL, [
    instance,
    confirmed.map(({ item }) => item.tenant),
    confirmed.map(({ item }) => item.id),
    confirmed.map(({ version }) => version),
    tombstoneTtlMs,
    abandonedAfterMs,
  ]);
  const abandoned = rows.flatMap(({ tenant, id, version }) =>
    tenant && id && version ? [{ item: { instance, tenant, id }, version }] : [],
  );
  if (abandoned.length > 0) {
    const items = abandoned.map(({ item }) => item);
    await attemptRead(attempts, (timeoutMs) => invalidateItems(redis, items, timeoutMs));
  }
  return abandoned;
}

const COUNT_PENDING_SQL = `SELECT count(*) AS pending FROM (
  SELECT queued_at FROM edge_kv_items_outbox WHERE instance = $1 LIMIT $2
) counted`;

/** Counts the items whose invalidation is pending, up to `PENDING_COUNT_MAX`. */
export async function countPending(postgres: PostgresPort, instance: string): Promise<number> {
  const [row] = await postgres.query(COUNT_PENDING_SQL, [instance, PENDING_COUNT_MAX]);
  return Number(row?.["pending"]);
}
