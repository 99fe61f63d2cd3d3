/**
 * @module
 * Reads and writes items in Postgres, with one statement each. `schema.sql` has the tables and `edge_kv_items_write_v3`.
 */
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type {
  PostgresParameter,
  PostgresPort,
  PostgresRow,
} from "../../../shared/postgres/port.ts";
import type { Op, Precondition } from "../../../shared/protocols/records/write-types.ts";
import type { ItemRef } from "../redis/keys.ts";
import { isSchemaMissing } from "./auto-migrate.ts";

export interface ItemWrite {
  readonly item: ItemRef;
  /** JSON text; null deletes. */
  readonly value: string | null;
  readonly op: Op;
  readonly condition: Precondition;
}

export type ItemWritten =
  | {
      readonly kind: "written";
      readonly version: string;
      readonly isCreated: boolean;
      /** Whether this is the answer to an earlier request with the same op id. */
      readonly isReplayed: boolean;
    }
  /** `version` is null when there was nothing to delete. */
  | { readonly kind: "deleted"; readonly version: string | null; readonly isReplayed: boolean }
  /** The condition does not hold. `version` is the item's current one, null when there is no item. */
  | { readonly kind: "refused"; readonly version: string | null; readonly isReplayed: boolean }
  | { readonly kind: "mismatch" }
  | { readonly kind: "expired"; readonly storeNowMs: number };

/** The error of `edge_kv_items_write_v3` when an item has `OPS_MAX` unexpired writes and cannot remember another one. */
export const TOO_MANY_OPS = "KV001";

/** How many unexpired writes an item remembers, to recognize their repeats. */
export const OPS_MAX = 64;

/** How long after its expiry an item remembers a write that had an idempotency key. */
export const REPEATS_KEPT_MS = 60_000;

const WRITE =
  "SELECT kind, at_version, created, replayed, now_ms FROM edge_kv_items_write_v3($1, $2, $3, $4::json, $5, $6, $7, $8, $9, $10)";

/** Sends one attempt of a write. A repeat with the same op id changes nothing and gets the first answer. */
export async function writeItem(
  postgres: PostgresPort,
  { item, value, op, condition }: ItemWrite,
  { timeoutMs, expiresAtMs }: { readonly timeoutMs: number; readonly expiresAtMs: number },
): Promise<ItemWritten> {
  const rows = await postgres.query(
    WRITE,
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
  return decodeWritten(rows[0]);
}

/** The error of a statement for which Postgres would have to grow a file (`disk_full`). */
export const DISK_FULL = "53100";

/**
 * A row stays while it remembers a write, because a duplicate of that write would resurrect the item. That also keeps a late
 * duplicate of this statement from deleting a newer value. The outbox is named for the same reason as in `item-list.ts`.
 */
const PURGE = `WITH clock AS (
  SELECT floor(extract(epoch FROM clock_timestamp()) * 1000) AS now_ms
), purged AS (
  DELETE FROM edge_kv_items i USING clock
  WHERE i.instance = $1 AND i.tenant = $2 AND i.id = $3 AND now_ms < $4
    AND NOT EXISTS (SELECT queued_at FROM edge_kv_items_outbox WHERE false)
    AND NOT EXISTS (
      SELECT FROM jsonb_each(i.ops) op
      WHERE (op.value ->> 'u')::bigint + CASE op.value ->> 'b' WHEN '' THEN 0 ELSE ${REPEATS_KEPT_MS} END > now_ms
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
 * Deletes an item from a full database, which has no room for its tombstone and its row in the outbox. Neon accepts `DELETE`
 * at its size limit, but no `UPDATE`. Null if the item was written too recently.
 */
export async function purgeItem(
  postgres: PostgresPort,
  { instance, tenant, id }: ItemRef,
  { timeoutMs, expiresAtMs }: { readonly timeoutMs: number; readonly expiresAtMs: number },
): Promise<ItemWritten | null> {
  const [row] = await postgres.query(PURGE, [instance, tenant, id, expiresAtMs], { timeoutMs });
  return row?.["kind"] === "kept" ? null : decodeWritten(row);
}

function decodeWritten(row: PostgresRow | undefined): ItemWritten {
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

/** Older rows of the outbox were left behind; younger ones belong to writes that are probably about to confirm them. */
export const SETTLING_MS = 3_000;

export interface StoredItem {
  readonly version: string;
  /** JSON text, exactly as the caller sent it. */
  readonly value: string;
  /** Whether there are invalidations that no request has finished (`outbox.ts`). */
  readonly isSettlingDue: boolean;
}

const LOAD = `SELECT id, value, version, EXISTS (
  SELECT FROM edge_kv_items_outbox WHERE instance = $1 AND queued_at <= now() - interval '${SETTLING_MS} ms'
) AS due
FROM edge_kv_items
WHERE instance = $1 AND tenant = $2 AND deleted_at IS NULL`;

/** The cast fails in tables that an earlier version has made. Then `auto-migrate.ts` adds what they lack. */
const FROM_NEW = "'edge_kv_items_new_version()'::regprocedure IS NOT NULL";

/** Loads an item; null when there is none. Tables of an earlier version suffice. */
export async function loadItem(
  postgres: PostgresPort,
  { instance, tenant, id }: ItemRef,
  timeoutMs: number,
): Promise<StoredItem | null> {
  const parameters = [instance, tenant, id];
  const [row] = await load(postgres, { which: "id = $3", parameters, timeoutMs });
  return row === undefined ? null : storedItem(row);
}

/** Loads items of one tenant with one query. Returns those that exist, by their ids. */
export async function loadItems(
  postgres: PostgresPort,
  items: readonly ItemRef[],
  timeoutMs: number,
): Promise<ReadonlyMap<string, StoredItem>> {
  const { instance = "", tenant = "" } = items[0] ?? {};
  const parameters = [instance, tenant, items.map(({ id }) => id)];
  const rows = await load(postgres, { which: "id = ANY ($3::text[])", parameters, timeoutMs });
  return new Map(rows.map((row) => [row["id"] ?? "", storedItem(row)]));
}

interface Loading {
  readonly which: string;
  readonly parameters: readonly PostgresParameter[];
  readonly timeoutMs: number;
}

async function load(
  postgres: PostgresPort,
  { which, parameters, timeoutMs }: Loading,
): Promise<readonly PostgresRow[]> {
  const query = (text: string) => postgres.query(text, parameters, { timeoutMs, isRead: true });
  try {
    return await query(`${LOAD} AND ${which} AND ${FROM_NEW}`);
  } catch (error) {
    if (isSchemaMissing(error)) return await query(`${LOAD} AND ${which}`);
    throw error;
  }
}

function storedItem({ value, version, due }: PostgresRow): StoredItem {
  if (typeof value !== "string" || typeof version !== "string") {
    throw new UpstreamError({ dependency: "postgres", fault: "garbage", outcome: "not_applied" });
  }
  return { value, version, isSettlingDue: due === "t" };
}

/**
 * A tombstone remembers the writes of a deleted item. It is kept until no copy of them can be accepted (the longest
 * deadline of 10 s, 4 s by which clocks may differ, and 1 s), and for as long as callers may repeat them.
 */
export const TOMBSTONE_KEPT_MS = 15_000 + REPEATS_KEPT_MS;
