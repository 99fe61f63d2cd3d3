import { Corrupt } from "../corruption.ts";
import { LOG_TAIL_BYTES } from "../rows/log-tail.ts";
import type { Sql } from "../rows/sql.ts";
import { DEFAULT_SIZES, type SizeSettings } from "../size-settings.ts";
import { TestStore } from "./store.ts";

interface Cell {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly write: (bytes: Uint8Array<ArrayBuffer>) => void;
}

export function listCells(sql: Sql, table: string, column: string): readonly Cell[] {
  const type = table === "wal" && column !== "known" ? "BLOB" : "TEXT";
  // `fences` has no other number, and at most one token.
  const rowid = table === "fences" ? "copy" : "rowid";
  return sql
    .all<{ id: number; bytes: Uint8Array<ArrayBuffer> }>(
      `SELECT ${rowid} AS id, CAST(${column} AS BLOB) AS bytes FROM ${table} ORDER BY ${rowid}`,
    )
    .map(({ id, bytes }) => ({
      bytes,
      write(changed) {
        const statement = `UPDATE ${table} SET ${column} = CAST(? AS ${type}) WHERE ${rowid} = ?`;
        sql.run(statement, changed, id);
      },
    }));
}

export function damage(sql: Sql, table: string, column: string, row: number): void {
  const cell = listCells(sql, table, column)[row];
  cell?.write(cell.bytes.map((byte, at) => (at % 20 === 10 ? byte ^ 1 : byte)));
}

export const readResult = (store: TestStore, key: string) =>
  store.get(key).catch((error) => {
    if (error instanceof Corrupt) return error.place.table;
    throw error;
  });

/** A value that shares its log row with no earlier or later write. */
export const fullRow = (text: string) => text.padEnd(LOG_TAIL_BYTES);

/** The keys of the log's rows in a `filled` store. */
export const KEYS_BY_LOG_ROW = [["also", "both"], ["gone"], ["new"]];

/**
 * Makes a small write start a new log row, so that a test can damage every byte of several rows quickly. Meanwhile the
 * existing rows lack the copy of their number, like those of early versions, which are never extended.
 */
export async function inNewRow({ sql }: TestStore, write: () => Promise<unknown>): Promise<void> {
  sql.run("UPDATE wal SET last_again = NULL");
  await write();
  sql.run("UPDATE wal SET last_again = last_sequence");
}

/**
 * A store with two tables and three rows in the log, of which the first was extended.
 * `both` and `gone` have an older value in the tables.
 */
export async function createFilledStore(sql: Sql, settings: SizeSettings = DEFAULT_SIZES) {
  const store = new TestStore({ sql, settings });
  const model = new Map<string, string | null>();
  const put = async (key: string, value: string | null) => {
    await store.put(key, value);
    model.set(key, value);
  };
  for (const key of ["both", "old", "ü"]) await put(key, "1");
  await store.lsm.flush();
  await put("gone", "1");
  await put("old", "2");
  await store.lsm.flush();
  await put("also", "1");
  await put("both", "2");
  await inNewRow(store, () => put("gone", null));
  await inNewRow(store, () => put("new", "1"));
  return { store, model };
}
