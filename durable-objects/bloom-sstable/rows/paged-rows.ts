import type { Sql } from "./sql.ts";

/** The lowest possible SQLite rowid. */
const FIRST_PLACE = "-9223372036854775808";

/**
 * Reads rows in pages, ordered by the integer column `place`, because they may not all fit into an isolate's memory.
 *
 * `place` is read as text. A damaged number may be too large for a JavaScript number, which would cause the same page
 * to be read forever.
 *
 * @param query reads the next page, and must end with `WHERE … > CAST(? AS INTEGER) ORDER BY … LIMIT ?`
 */
export function* pagedRows<Row extends { readonly place: string }>(
  sql: Sql,
  query: string,
  rowsAtOnce: number,
): Generator<Row> {
  for (let after: string | undefined = FIRST_PLACE; after !== undefined; ) {
    const rows: readonly Row[] = sql.all(query, after, rowsAtOnce);
    yield* rows;
    after = rows.at(-1)?.place;
  }
}
