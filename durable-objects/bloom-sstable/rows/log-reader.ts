/** @module Reads the rows of the write-ahead log, a page at a time. */
import { pagedRows, type Sql } from "./sql.ts";
import type { LogRow } from "./wal-row.ts";

/** A row can hold 2 MB, but is usually much smaller. */
const LOG_PAGE_SIZE = 16;
const RESULTS_PAGE_SIZE = 1_000;

/** The condition for a row whose number differs from its second copy. */
export const IS_MISPLACED = "last_sequence <> last_again";

type StoredBytes = ArrayBuffer | Uint8Array<ArrayBuffer>;

interface StoredRow {
  readonly place: string;
  readonly bytes: StoredBytes;
  /** Null in rows from before the log had these columns. */
  readonly keys: StoredBytes | null;
  readonly known: string | null;
  readonly is_misplaced: number | null;
}

/** Reads the log rows that match `condition` and follow the row number `after`, in order. */
export function* readLogRows(
  sql: Sql,
  { condition = "TRUE", after }: { readonly condition?: string; readonly after?: string } = {},
): Generator<LogRow> {
  const query = `SELECT CAST(last_sequence AS TEXT) AS place, bytes, keys, known, ${IS_MISPLACED} AS is_misplaced
    FROM wal WHERE last_sequence > CAST(? AS INTEGER) AND ${condition} ORDER BY last_sequence LIMIT ?`;
  for (const row of pagedRows<StoredRow>(sql, query, LOG_PAGE_SIZE, after)) {
    yield {
      lastSequence: Number(row.place),
      bytes: new Uint8Array(row.bytes),
      keys: new Uint8Array(row.keys ?? []),
      known: row.known ?? "",
      isMisplaced: row.is_misplaced === 1,
    };
  }
}

/** Reads only the write results from the log. */
export function readLoggedResults(sql: Sql): Iterable<{ readonly known: string }> {
  const query = `SELECT CAST(last_sequence AS TEXT) AS place, known FROM wal
    WHERE last_sequence > CAST(? AS INTEGER) AND known <> '' ORDER BY last_sequence LIMIT ?`;
  return pagedRows<{ place: string; known: string }>(sql, query, RESULTS_PAGE_SIZE);
}
