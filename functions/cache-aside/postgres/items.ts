/**
 * @module
 * Reads and writes items in Postgres, with one statement each. `schema.sql` has the tables and `edge_kv_items_write_v5`.
 */
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type {
  PostgresParameter,
  PostgresPort,
  PostgresRow,
} from "../../../shared/postgres/port.ts";
import type { Op, Precondition, Retention } from "../../../shared/protocols/records/write-types.ts";
import type { ItemRef } from "../redis/keys.ts";
import { isSchemaMissing } from "./auto-migrate.ts";

export interface ItemWrite {
  readonly item: ItemRef;
  /** JSON text, or null to delete the item. */
  readonly value: string | null;
  readonly op: Op;
  readonly condition: Precondition;
  /** Only looks for the result of an earlier attempt (`probeWrite`). */
  readonly isProbe?: boolean;
}

export type ItemWriteResult =
  | {
      readonly kind: "written";
      readonly version: string;
      readonly isCreated: boolean;
      /** Whether this is the stored result of an earlier request with the same operation ID. */
      readonly isReplayed: boolean;
    }
  /** `version` is null when there was nothing to delete. */
  | { readonly kind: "deleted"; readonly version: string | null; readonly isReplayed: boolean }
  /**
   * The precondition failed. `version` is the item's current version, or null if the item does not exist. Only a probe
   * reports the retention.
   */
  | ({
      readonly kind: "refused";
      readonly version: string | null;
      readonly isReplayed: boolean;
    } & Retention)
  | { readonly kind: "mismatch" }
  | { readonly kind: "expired"; readonly storeNowMs: number };

/** Error code that `edge_kv_items_write_v5` raises when an item cannot record another write or rejection. */
export const TOO_MANY_OPS = "KV001";

/** Maximum number of unexpired applied writes that an item records for deduplication. */
export const UNEXPIRED_WRITES_MAX = 64;

/** The same for writes whose condition did not hold, which are counted separately. */
export const UNEXPIRED_REJECTIONS_MAX = 256;

/** How long an item retains the record of a write with an idempotency key after the write has expired. */
export const IDEMPOTENCY_TTL_MS = 60_000;

const WRITE_SQL =
  "SELECT kind, at_version, created, replayed, now_ms FROM edge_kv_items_write_v5($1, $2, $3, $4::json, $5, $6, $7, $8, $9, $10)";

/** Sends one attempt of a write. A retry with the same operation ID changes nothing and returns the first result. */
export async function writeItem(
  postgres: PostgresPort,
  { item, value, op, condition }: ItemWrite,
  { timeoutMs, expiresAtMs }: { readonly timeoutMs: number; readonly expiresAtMs: number },
): Promise<ItemWriteResult> {
  const rows = await postgres.query(
    WRITE_SQL,
    [
      item.instance,
      item.tenant,
      item.id,
      value,
      op.id,
      op.body,
      op.nonce,
      expiresAtMs,
      condition.kind === "none" ? "any" : condition.kind,
      condition.kind === "version" ? condition.version : null,
    ],
    { timeoutMs },
  );
  return decodeWriteResult(rows[0]);
}

/**
 * An item evicts a write only for 127 later ones. Up to `UNEXPIRED_WRITES_MAX` of those may lack an idempotency key, and
 * are soon dropped. The others stay for a minute.
 */
const KEYED_WRITES_AFTER_EVICTION_MIN = 127 - UNEXPIRED_WRITES_MAX;

/**
 * The lock waits for an attempt that is still committing. References the outbox for the same reason as `PURGE_SQL`.
 * Applied writes are evicted in the order of their expiry, so the earliest one shows how far back the item remembers.
 *
 * @param id the SQL expression for the item's id
 */
export const probeSql = (id: string): string => `WITH item AS (
  SELECT ops FROM edge_kv_items WHERE instance = $1 AND tenant = $2 AND id = ${id}
    AND NOT EXISTS (SELECT queued_at FROM edge_kv_items_outbox WHERE false)
  FOR SHARE
), recent AS (
  SELECT op.key, op.value FROM item, jsonb_each(ops) op
  WHERE op.value ->> 'b' <> ''
    AND (op.value ->> 'u')::bigint + ${IDEMPOTENCY_TTL_MS} > extract(epoch FROM now()) * 1000
)
SELECT keyed_writes, remembers_ms, CASE WHEN value ->> 'b' <> $5 THEN 'mismatch' ELSE value ->> 'k' END AS kind,
  value ->> 'v' AS at_version, (value ->> 'c')::boolean AS created, true AS replayed
FROM (
  SELECT count(*) AS keyed_writes,
    extract(epoch FROM now()) * 1000 - min((value ->> 'u')::bigint) FILTER (WHERE value ->> 'k' <> 'refused') AS remembers_ms
  FROM recent
) total LEFT JOIN recent ON key = $4`;

/**
 * The probe of a late retry. Returns the result of an applied attempt, or else a rejection. It stores nothing, because an
 * item would replay a stored rejection to the write that follows, whatever its condition.
 */
export const probeWrite: typeof writeItem = async (postgres, { item, op }, { timeoutMs }) => {
  const parameters = [item.instance, item.tenant, item.id, op.id, op.body];
  const [row] = await postgres.query(probeSql("$3"), parameters, { timeoutMs });
  return decodeProbe(row);
};

export function decodeProbe(row: PostgresRow | undefined): ItemWriteResult {
  if (row?.["kind"] !== null) return decodeWriteResult(row);
  const mayHaveForgotten = Number(row["keyed_writes"]) >= KEYED_WRITES_AFTER_EVICTION_MIN;
  const remembersMs = Number(row["remembers_ms"] ?? 0);
  return { kind: "refused", version: null, isReplayed: false, mayHaveForgotten, remembersMs };
}

/** Error code (`disk_full`) for a statement that needs more space than the database has left. */
export const DISK_FULL = "53100";

/**
 * Keeps a row that still has unexpired write records, because without them a duplicate write would resurrect the item.
 * This also prevents a late duplicate of this statement from deleting a newer value. References the outbox for the same
 * reason as `LIST_FILTER_SQL` in `item-list.ts`.
 *
 * A full database may be impossible to migrate. If the table has no column `rejections`, the name resolves to the empty
 * one in `defaults`.
 */
const PURGE_SQL = `WITH clock AS (
  SELECT floor(extract(epoch FROM clock_timestamp()) * 1000) AS now_ms
), purged AS (
  DELETE FROM edge_kv_items i USING clock, (SELECT '{}'::jsonb AS rejections) defaults
  WHERE i.instance = $1 AND i.tenant = $2 AND i.id = $3 AND now_ms < $4
    AND NOT EXISTS (SELECT queued_at FROM edge_kv_items_outbox WHERE false)
    AND NOT EXISTS (
      SELECT FROM (SELECT i.*) item, unnest(ARRAY[ops, rejections]) records, jsonb_each(records) op
      WHERE (op.value ->> 'u')::bigint + CASE op.value ->> 'b' WHEN '' THEN 0 ELSE ${IDEMPOTENCY_TTL_MS} END > now_ms
    )
  RETURNING 1
)
SELECT now_ms, CASE
  WHEN now_ms >= $4 THEN 'expired'
  WHEN EXISTS (SELECT FROM purged) THEN 'deleted'
  WHEN EXISTS (SELECT FROM edge_kv_items WHERE instance = $1 AND tenant = $2 AND id = $3 AND deleted_at IS NULL) THEN 'kept'
  ELSE 'deleted'
END AS kind FROM clock`;

/**
 * Deletes an item from a full database, which has no room for a tombstone or an outbox row. At its size limit, Neon
 * accepts `DELETE` but not `UPDATE`. Returns null if the item was written too recently to be purged.
 */
export async function purgeItem(
  postgres: PostgresPort,
  { instance, tenant, id }: ItemRef,
  { timeoutMs, expiresAtMs }: { readonly timeoutMs: number; readonly expiresAtMs: number },
): Promise<ItemWriteResult | null> {
  const [row] = await postgres.query(PURGE_SQL, [instance, tenant, id, expiresAtMs], { timeoutMs });
  return row?.["kind"] === "kept" ? null : decodeWriteResult(row);
}

export function decodeWriteResult(row: PostgresRow | undefined): ItemWriteResult {
  const version = row?.["at_version"] ?? null;
  const isReplayed = row?.["replayed"] === "t";
  switch (row?.["kind"]) {
    case "written":
      if (version === null) break;
      return { kind: "written", version, isCreated: row["created"] === "t", isReplayed };
    case "deleted":
      return { kind: "deleted", version, isReplayed };
    case "refused":
      return { kind: "refused", version, isReplayed };
    case "mismatch":
      return { kind: "mismatch" };
    case "expired":
      return { kind: "expired", storeNowMs: Number(row["now_ms"]) };
  }
  throw new UpstreamError({ dependency: "postgres", fault: "garbage", outcome: "unknown" });
}

/**
 * Age at which an outbox row counts as abandoned. A newer row probably belongs to a write request that is still running
 * and will complete the invalidation itself.
 */
export const ABANDONED_AFTER_MS = 3_000;

export interface StoredItem {
  readonly version: string;
  /** JSON text, exactly as the caller sent it. */
  readonly value: string;
  /** Whether the outbox has abandoned invalidations (`outbox.ts`). */
  readonly hasAbandonedRows: boolean;
}

const LOAD_SQL = `SELECT id, value, version, EXISTS (
  SELECT FROM edge_kv_items_outbox WHERE instance = $1 AND queued_at <= now() - interval '${ABANDONED_AFTER_MS} ms'
) AS due
FROM edge_kv_items
WHERE instance = $1 AND tenant = $2 AND deleted_at IS NULL`;

/** This cast fails on tables without the version triggers, which makes `auto-migrate.ts` upgrade it. */
const HAS_CURRENT_SCHEMA = "'edge_kv_items_new_version()'::regprocedure IS NOT NULL";

/** Loads an item, or returns null if it does not exist. Also works on unmigrated tables. */
export async function loadItem(
  postgres: PostgresPort,
  { instance, tenant, id }: ItemRef,
  timeoutMs: number,
): Promise<StoredItem | null> {
  const parameters = [instance, tenant, id];
  const [row] = await load(postgres, { idFilter: "id = $3", parameters, timeoutMs });
  return row === undefined ? null : decodeStoredItem(row);
}

/** Loads items of one tenant with one query. Returns the existing items by id. */
export async function loadItems(
  postgres: PostgresPort,
  items: readonly ItemRef[],
  timeoutMs: number,
): Promise<ReadonlyMap<string, StoredItem>> {
  const { instance = "", tenant = "" } = items[0] ?? {};
  const parameters = [instance, tenant, items.map(({ id }) => id)];
  const rows = await load(postgres, { idFilter: "id = ANY ($3::text[])", parameters, timeoutMs });
  return new Map(rows.map((row) => [row["id"] ?? "", decodeStoredItem(row)]));
}

interface LoadQuery {
  readonly idFilter: string;
  readonly parameters: readonly PostgresParameter[];
  readonly timeoutMs: number;
}

async function load(
  postgres: PostgresPort,
  { idFilter, parameters, timeoutMs }: LoadQuery,
): Promise<readonly PostgresRow[]> {
  const query = (text: string) => postgres.query(text, parameters, { timeoutMs, isRead: true });
  try {
    return await query(`${LOAD_SQL} AND ${idFilter} AND ${HAS_CURRENT_SCHEMA}`);
  } catch (error) {
    if (isSchemaMissing(error)) return await query(`${LOAD_SQL} AND ${idFilter}`);
    throw error;
  }
}

function decodeStoredItem({ value, version, due }: PostgresRow): StoredItem {
  if (typeof value !== "string" || typeof version !== "string") {
    throw new UpstreamError({ dependency: "postgres", fault: "garbage", outcome: "not_applied" });
  }
  return { value, version, hasAbandonedRows: due === "t" };
}

/**
 * How long a tombstone, which holds the write records of a deleted item, is retained. This covers the time in which a
 * copy of a write can still be accepted (the maximum deadline of 10 s, 4 s of clock skew and a 1 s margin), plus the
 * time in which callers may retry it.
 */
export const TOMBSTONE_TTL_MS = 15_000 + IDEMPOTENCY_TTL_MS;
