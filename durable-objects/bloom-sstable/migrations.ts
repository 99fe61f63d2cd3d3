/**
 * @module
 * Opens what a store holds in a layout that is no longer written. `local/testing/released/README.md` lists them.
 * A field that a row may merely lack gets its default where the row is decoded.
 */
import { concatBytes } from "../../shared/kernel/encoding/concat-bytes.ts";
import { hasTable, type Sql } from "./rows/sql.ts";
import type { TableStorage } from "./storage/table-storage.ts";

const PART_BYTES = 65_536;

/** Skips from one table ID to the next through the primary key, because each table has many parts. */
const TABLE_IDS = `
  WITH RECURSIVE names (name) AS (
    SELECT MIN(table_id) FROM table_parts
    UNION ALL
    SELECT (SELECT MIN(table_id) FROM table_parts WHERE table_id > name) FROM names WHERE name IS NOT NULL
  )
  SELECT name FROM names WHERE name IS NOT NULL
`;

/**
 * Also reads and deletes the tables in `table_parts`, from before format 10. Nothing is added there, so a store converts
 * itself as its tables are compacted.
 */
export function withTableParts(sql: Sql, current: TableStorage): TableStorage {
  if (!hasTable(sql, "table_parts")) return current;
  return {
    write: (table, bytes) => current.write(table, bytes),
    async read(table, at, sizeBytes) {
      // Try the current storage first, because even a miss in `table_parts` is expensive.
      const bytes = await current.read(table, at, sizeBytes);
      if (bytes.length > 0) return bytes;
      const parts = sql.all<{ bytes: ArrayBuffer | Uint8Array<ArrayBuffer> }>(
        "SELECT bytes FROM table_parts WHERE table_id = ? AND part BETWEEN ? AND ? ORDER BY part",
        table,
        Math.floor(at / PART_BYTES),
        Math.floor((at + sizeBytes - 1) / PART_BYTES),
      );
      const from = at % PART_BYTES;
      const joined = concatBytes(parts.map((part) => new Uint8Array(part.bytes)));
      return joined.slice(from, from + sizeBytes);
    },
    async remove(tables) {
      await current.remove(tables);
      for (const table of tables) sql.run("DELETE FROM table_parts WHERE table_id = ?", table);
    },
    async list() {
      const inParts = sql.all<{ name: string }>(TABLE_IDS).map(({ name }) => name);
      return [...inParts, ...(await current.list())];
    },
  };
}

/** Adds the columns that a log may have been created without. */
export function addLogColumns(sql: Sql): void {
  const columns = sql.all<{ name: string }>("PRAGMA table_info(wal)");
  for (const column of ["keys", "last_again", "known"]) {
    if (columns.some(({ name }) => name === column)) continue;
    sql.run(`ALTER TABLE wal ADD COLUMN ${column}`);
  }
}

interface UnmirroredRow {
  readonly name: string;
  readonly text: string;
  readonly until_ms: number;
}

/** If the table has one row for each name, without a checksum, returns these rows and drops the table. */
export function takeUnmirroredRows(sql: Sql, table: string): readonly UnmirroredRow[] {
  const columns = sql.all<{ name: string }>(`PRAGMA table_info(${table})`);
  const [first] = columns;
  if (first === undefined || columns.some(({ name }) => name === "copy")) return [];
  const rows = sql.all<UnmirroredRow>(
    `SELECT ${first.name} AS name, until_ms, known AS text FROM ${table} ORDER BY until_ms`,
  );
  sql.run(`DROP TABLE ${table}`);
  return rows;
}

/** Whether a row of `ops` is plain text, which ends with a semicolon. Checksummed text ends with a quotation mark. */
export function lacksChecksum(known: string): boolean {
  return known.endsWith(";");
}
