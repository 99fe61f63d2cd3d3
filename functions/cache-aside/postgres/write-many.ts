/**
 * @module
 * Writes many items of one tenant with one statement (`edge_kv_items_write_many_v2` in `schema.sql`).
 */
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { PostgresPort, PostgresRow } from "../../../shared/postgres/port.ts";
import type { ItemRef } from "../redis/keys.ts";
import {
  decodeProbe,
  decodeWriteResult,
  type ItemWrite,
  type ItemWriteResult,
  probeSql,
} from "./items.ts";

export interface ItemWrites
  extends Pick<ItemRef, "instance" | "tenant">,
    Pick<ItemWrite, "op" | "condition" | "isProbe"> {
  /** No two have the same id. */
  readonly items: readonly { readonly id: string; readonly valueJson: string }[];
}

/** `failed`: Postgres rejected this row, and wrote the others. */
export type RowResult =
  ItemWriteResult | { readonly kind: "failed"; readonly error: UpstreamError };

const WRITE_MANY_SQL = `SELECT item_id, kind, at_version, created, replayed, now_ms, error_code
FROM edge_kv_items_write_many_v2($1, $2, $3::text[], $4::text[]::json[], $5, $6, $7, $8, $9)`;

const probeManySql = () =>
  `SELECT item_id, probe.* FROM unnest($3::text[]) item_id, LATERAL (${probeSql("item_id")}) probe`;

/** Sends one attempt, and returns the results in the order of the items. Retries are safe, as for `writeItem`. */
export async function writeItems(
  postgres: PostgresPort,
  { instance, tenant, items, op, condition, isProbe }: ItemWrites,
  { timeoutMs, expiresAtMs }: { readonly timeoutMs: number; readonly expiresAtMs: number },
): Promise<readonly RowResult[]> {
  const target = [instance, tenant, items.map(({ id }) => id)];
  const values = items.map(({ valueJson }) => valueJson);
  const write = [values, op.id, op.body, op.nonce, expiresAtMs, condition.kind === "absent"];
  const rows = await (isProbe
    ? postgres.query(probeManySql(), [...target, op.id, op.body], { timeoutMs })
    : postgres.query(WRITE_MANY_SQL, [...target, ...write], { timeoutMs }));
  const rowsById = new Map(rows.map((row) => [row["item_id"], row]));
  return items.map(({ id }) => (isProbe ? decodeProbe : decodeRow)(rowsById.get(id)));
}

function decodeRow(row: PostgresRow | undefined): RowResult {
  const storeCode = row?.["error_code"];
  if (!storeCode) return decodeWriteResult(row);
  const fault = { dependency: "postgres", fault: "refused", outcome: "not_applied" } as const;
  return { kind: "failed", error: new UpstreamError({ ...fault, storeCode }) };
}
