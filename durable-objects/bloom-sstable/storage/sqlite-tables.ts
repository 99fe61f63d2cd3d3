import { concatBytes } from "../../../shared/kernel/encoding/concat-bytes.ts";
import type { Sql } from "../rows/sql.ts";
import type { TableStorage } from "./table-storage.ts";

/**
 * The size of a row. SQLite reads whole rows: small rows are better for reading a block, large rows for a whole table.
 */
const PART_BYTES = 65_536;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS table_parts (
    table_id TEXT NOT NULL, part INTEGER NOT NULL, bytes BLOB NOT NULL, PRIMARY KEY (table_id, part)
  ) WITHOUT ROWID;
`;

/** Lists the table ids. It jumps from id to id through the index, because a table has many parts. */
const NAMES = `
  WITH RECURSIVE names (name) AS (
    SELECT MIN(table_id) FROM table_parts
    UNION ALL
    SELECT (SELECT MIN(table_id) FROM table_parts WHERE table_id > name) FROM names WHERE name IS NOT NULL
  )
  SELECT name FROM names WHERE name IS NOT NULL
`;

/** Stores tables in the SQLite database of the object. */
export function sqliteTables(sql: Sql): TableStorage {
  sql.run(SCHEMA);
  return {
    async write(table, bytes) {
      for (let part = 0; part * PART_BYTES < bytes.length; part += 1) {
        const chunk = bytes.slice(part * PART_BYTES, (part + 1) * PART_BYTES);
        sql.run("INSERT OR REPLACE INTO table_parts VALUES (?, ?, ?)", table, part, chunk);
      }
    },
    async read(table, at, sizeBytes) {
      const first = Math.floor(at / PART_BYTES);
      const last = Math.floor((at + sizeBytes - 1) / PART_BYTES);
      const parts = sql.all<{ bytes: ArrayBuffer | Uint8Array<ArrayBuffer> }>(
        "SELECT bytes FROM table_parts WHERE table_id = ? AND part BETWEEN ? AND ? ORDER BY part",
        table,
        first,
        last,
      );
      const chunks = parts.map(({ bytes }) => new Uint8Array(bytes));
      const from = at - first * PART_BYTES;
      const [only] = chunks;
      if (only !== undefined && chunks.length === 1) return only.subarray(from, from + sizeBytes);
      return concatBytes(chunks).subarray(from, from + sizeBytes);
    },
    async remove(tables) {
      for (const table of tables) sql.run("DELETE FROM table_parts WHERE table_id = ?", table);
    },
    async list() {
      return sql.all<{ name: string }>(NAMES).map(({ name }) => name);
    },
  };
}
