/**
 * @module
 * Lists items by id, page by page.
 */
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { PostgresPort, PostgresRow } from "../../../shared/postgres/port.ts";

/** Of the values of a page. The first item is there whatever its size. */
export const PAGE_BYTES_MAX: number = 4 * 1024 * 1024;

export interface Listing {
  readonly instance: string;
  readonly tenant: string;
  readonly prefix: string;
  /** The last id of the previous page; empty for the first. */
  readonly after: string;
  readonly limit: number;
  /** A regular expression for the ids that the service takes. */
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
  /** `after` of the next page; null on the last one. */
  readonly next: string | null;
}

/**
 * Other programs can write rows whose ids are no names. No request could ask for these. The outbox is named so that Postgres
 * refuses the statement where a table `items` is somebody else's (`auto-migrate.ts`).
 */
const LISTED = `instance = $1 AND tenant = $2 AND deleted_at IS NULL AND starts_with(id, $4) AND id ~ $6
  AND NOT EXISTS (SELECT queued_at FROM edge_kv_items_outbox WHERE false)`;

/** Goes from item to item, so that it reads hardly more values than it returns: a thousand can have 250 MiB. */
const LIST = `WITH RECURSIVE page AS (
  (SELECT id, value, version, 1 AS place, octet_length(value::text)::bigint AS bytes
    FROM edge_kv_items WHERE ${LISTED} AND id > $3 ORDER BY id LIMIT 1)
  UNION ALL
  SELECT following.id, following.value, following.version, place + 1, bytes + octet_length(following.value::text)
    FROM page CROSS JOIN LATERAL (
      SELECT id, value, version FROM edge_kv_items WHERE ${LISTED} AND id > page.id ORDER BY id LIMIT 1
    ) AS following
    WHERE place <= $5 AND (place = 1 OR bytes <= ${PAGE_BYTES_MAX})
)
SELECT id, value, version, place < last_place AS more
FROM (SELECT *, max(place) OVER () AS last_place FROM page) AS looked_at
WHERE place <= $5 AND (place = 1 OR bytes <= ${PAGE_BYTES_MAX})
ORDER BY place`;

/** One query. */
export async function listItems(
  postgres: PostgresPort,
  { instance, tenant, after, prefix, limit, ids }: Listing,
  timeoutMs: number,
): Promise<ItemPage> {
  const parameters = [instance, tenant, after, prefix, limit, ids];
  const rows = await postgres.query(LIST, parameters, { timeoutMs });
  const items = rows.map(itemOf);
  const isLast = rows.at(-1)?.["more"] !== "t";
  return { items, next: isLast ? null : (items.at(-1)?.id ?? null) };
}

function itemOf({ id, version, value }: PostgresRow): ListedItem {
  if (typeof id !== "string" || typeof version !== "string" || typeof value !== "string") {
    throw new UpstreamError({ dependency: "postgres", fault: "garbage", outcome: "not_applied" });
  }
  return { id, version, value };
}

/** Jumps from tenant to tenant in the primary key. It names the outbox as `LISTED` does. */
const TENANTS = `WITH RECURSIVE found(name) AS (SELECT $2::text UNION ALL
SELECT (SELECT min(tenant) FROM edge_kv_items WHERE instance = $1 AND tenant > name AND deleted_at IS NULL) FROM found WHERE name IS NOT NULL)
SELECT name FROM found WHERE name <> $2 AND NOT EXISTS (SELECT queued_at FROM edge_kv_items_outbox WHERE false) LIMIT 1000`;

/** The next tenants that have items; none behind the last one. One query. */
export async function listItemTenants(
  postgres: PostgresPort,
  { instance, after }: Pick<Listing, "instance" | "after">,
  timeoutMs: number,
): Promise<readonly string[]> {
  const rows = await postgres.query(TENANTS, [instance, after], { timeoutMs });
  return rows.map(({ name }) => String(name));
}
