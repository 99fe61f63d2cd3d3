/** @module Looks up in Postgres' catalog whether the items table still exists. */
import { orNull } from "../../../shared/kernel/errors.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";

/**
 * A table outside the search path belongs to another deployment, unless the path is empty or was changed on this
 * connection, as another client of a pooler can do. An unprefixed `items` table is recognized by its columns.
 */
const STATUS_SQL = `SELECT CASE
  WHEN bool_or(pg_table_is_visible(c.oid)) THEN 'present'
  WHEN count(*) > 0 AND (
    current_schema() IS NULL OR (SELECT setting <> reset_val FROM pg_settings WHERE name = 'search_path')
  ) THEN 'unknown'
  ELSE 'lost'
END AS status
FROM pg_class c
WHERE c.relname IN ('edge_kv_items', 'items')
  AND '{instance,tenant,version,ops}' <@ ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid)`;

/** Returns `unknown` if the query fails, or if the connection's search path may hide the table. */
export async function findItemsTable(
  postgres: PostgresPort,
): Promise<"present" | "lost" | "unknown"> {
  const rows = await orNull(() => postgres.query(STATUS_SQL, [], { isRead: true }));
  const status = rows?.[0]?.["status"];
  return status === "present" || status === "lost" ? status : "unknown";
}
