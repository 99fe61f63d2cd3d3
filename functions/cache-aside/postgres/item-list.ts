import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { PostgresPort, PostgresRow } from "../../../shared/postgres/port.ts";

/** Maximum total size of a page's values. The first item is always included, regardless of its size. */
export const PAGE_BYTES_MAX: number = 4 * 1024 * 1024;

export interface ListOptions {
  readonly instance: string;
  readonly tenant: string;
  readonly prefix: string;
  /** The last id of the previous page, or empty for the first page. */
  readonly after: string;
  readonly limit: number;
  /** A regular expression that matches valid item ids. */
  readonly ids: string;
}

export interface ListedItem {
  readonly id: string;
  readonly version: string;
  /** JSON text, exactly as the caller sent it. */
  readonly value: string;
}

export interface ItemPage {
  readonly items: readonly ListedItem[];
  /** The `after` value for the next page, or null on the last page. */
  readonly next: string | null;
}

/**
 * Whether ids sort by code point, so that those with one prefix are adjacent. The column's collation overrides the
 * database's. The locale counts only if libc (`c`) provides it, because an ICU database can report `C.UTF-8` too. Every
 * built-in (`b`) locale qualifies. Postgres 14 has no column `datlocprovider`, and always uses libc for a database.
 */
const ID_ORDER_SQL = `SELECT provider = 'b' OR (provider = 'c' AND locale ~* '^(C|POSIX|C[.]UTF-?8)$') AS is_by_code_point
  FROM pg_attribute a JOIN pg_collation c ON c.oid = a.attcollation, pg_database d, LATERAL (
    SELECT coalesce(nullif(c.collprovider::text, 'd'), to_jsonb(d) ->> 'datlocprovider', 'c') AS provider,
      CASE c.collprovider WHEN 'd' THEN d.datcollate ELSE c.collcollate END AS locale
  ) AS effective
  WHERE a.attrelid = 'edge_kv_items'::regclass AND a.attname = 'id' AND d.datname = current_database()`;

/**
 * Matches the items to list and, in code point order, the row that ends the prefix's range. An upper bound on `id` would
 * make the planner expect few rows, and it might then read and sort the whole range for every item.
 *
 * Skips rows with invalid ids, which other programs can write but no request could read. The outbox is referenced so
 * that the statement fails if a table named `items` belongs to another application (`auto-migrate.ts`).
 */
const LIST_FILTER_SQL = `instance = $1 AND tenant = $2
  AND CASE WHEN starts_with(id, $4) THEN deleted_at IS NULL AND id ~ $6 ELSE (SELECT is_by_code_point FROM id_order) END
  AND NOT EXISTS (SELECT queued_at FROM edge_kv_items_outbox WHERE false)`;

/**
 * Walks the items one by one, so that it reads at most one value more than it returns. A thousand values could total
 * 250 MiB. Under row-level security, the lower bound can use the index only if `coalesce` is inside its subquery.
 */
const LIST_ITEMS_SQL = `WITH RECURSIVE id_order AS (${ID_ORDER_SQL}), page AS (
  SELECT id, value, version, 1 AS place, octet_length(value::text)::bigint AS bytes
    FROM (
      SELECT id, value, version FROM edge_kv_items
        WHERE ${LIST_FILTER_SQL} AND id > $3
          AND id >= (SELECT coalesce(min($4), '') FROM id_order WHERE is_by_code_point)
        ORDER BY id LIMIT 1
    ) AS earliest
    WHERE starts_with(id, $4)
  UNION ALL
  SELECT following.id, following.value, following.version, place + 1, bytes + octet_length(following.value::text)
    FROM page CROSS JOIN LATERAL (
      SELECT id, value, version FROM edge_kv_items WHERE ${LIST_FILTER_SQL} AND id > page.id ORDER BY id LIMIT 1
    ) AS following
    WHERE starts_with(following.id, $4) AND place <= $5 AND (place = 1 OR bytes <= ${PAGE_BYTES_MAX})
)
SELECT id, value, version, place < last_place AS more
FROM (SELECT *, max(place) OVER () AS last_place FROM page) AS looked_at
WHERE place <= $5 AND (place = 1 OR bytes <= ${PAGE_BYTES_MAX})
ORDER BY place`;

/** Fetches a page with one query. */
export async function listItems(
  postgres: PostgresPort,
  { instance, tenant, after, prefix, limit, ids }: ListOptions,
  timeoutMs: number,
): Promise<ItemPage> {
  const parameters = [instance, tenant, after, prefix, limit, ids];
  const rows = await postgres.query(LIST_ITEMS_SQL, parameters, { timeoutMs });
  const items = rows.map(decodeItem);
  const isLast = rows.at(-1)?.["more"] !== "t";
  return { items, next: isLast ? null : (items.at(-1)?.id ?? null) };
}

function decodeItem({ id, version, value }: PostgresRow): ListedItem {
  if (typeof id !== "string" || typeof version !== "string" || typeof value !== "string") {
    throw new UpstreamError({ dependency: "postgres", fault: "garbage", outcome: "not_applied" });
  }
  return { id, version, value };
}

/** Skips from one tenant to the next in the primary key. References the outbox for the same reason as `LIST_FILTER_SQL`. */
const LIST_TENANTS_SQL = `WITH RECURSIVE found(name) AS (SELECT $2::text UNION ALL
SELECT (SELECT min(tenant) FROM edge_kv_items WHERE instance = $1 AND tenant > name AND deleted_at IS NULL) FROM found WHERE name IS NOT NULL)
SELECT name FROM found WHERE name <> $2 AND NOT EXISTS (SELECT queued_at FROM edge_kv_items_outbox WHERE false) LIMIT 1000`;

/** Fetches the next page of tenants that have items, with one query. The result is empty after the last tenant. */
export async function listItemTenants(
  postgres: PostgresPort,
  { instance, after }: Pick<ListOptions, "instance" | "after">,
  timeoutMs: number,
): Promise<readonly string[]> {
  const rows = await postgres.query(LIST_TENANTS_SQL, [instance, after], { timeoutMs });
  return rows.map(({ name }) => String(name));
}
