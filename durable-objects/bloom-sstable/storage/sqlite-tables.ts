/**
 * @module
 * Stores tables in the Durable Object's SQLite database, in chunks of one row each.
 *
 * A chunk is found by its rowid, which consists of a hash of the table's ID followed by the chunk's number. Any other
 * primary key would be expensive: an index doubles the rows that Cloudflare bills, and in a `WITHOUT ROWID` table,
 * SQLite reads the whole of each row that it compares.
 *
 * Every statement also checks the table's ID. If two hashes ever collide, the write of the second table fails and is
 * retried under a new ID, and the first table is unharmed.
 */
import { concatBytes } from "../../../shared/kernel/encoding/concat-bytes.ts";
import { withTableParts } from "../migrations.ts";
import { hasTable, type Sql } from "../rows/sql.ts";
import { hash64 } from "../table/hash64.ts";
import type { TableStorage } from "./table-storage.ts";

/** Smaller chunks would make reading a block cheaper, but each row is billed. */
const CHUNK_BYTES = 65_536;
/** Enough for a table of 256 MiB, which is more than fits in memory. */
const CHUNKS_MAX = 2 ** 12;
/** The hash has 32 low bits and this many high bits. With the chunk's number, its 41 bits fill a safe integer. */
const HASH_HIGH_BITS = 9;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS table_chunks (id INTEGER PRIMARY KEY, table_id TEXT NOT NULL, bytes BLOB NOT NULL);
`;

/** Skips from the first chunk of one table to the first chunk of the next. */
const TABLE_IDS = `
  WITH RECURSIVE firsts (first) AS (
    SELECT MIN(id) FROM table_chunks
    UNION ALL
    SELECT (SELECT MIN(id) FROM table_chunks WHERE id > first | ${CHUNKS_MAX - 1}) FROM firsts WHERE first IS NOT NULL
  )
  SELECT table_id FROM firsts JOIN table_chunks ON id = first
`;

export function sqliteTables(sql: Sql): TableStorage {
  return withTableParts(sql, chunkedTables(sql));
}

function chunkedTables(sql: Sql): TableStorage {
  // Created by the first write, so that a store also opens when its database is full.
  let isCreated = false;
  const hasChunks = () => {
    isCreated ||= hasTable(sql, "table_chunks");
    return isCreated;
  };
  return {
    async write(table, bytes) {
      if (!hasChunks()) sql.run(SCHEMA);
      for (let at = 0, id = firstRowid(table); at < bytes.length; at += CHUNK_BYTES, id += 1) {
        const chunk = bytes.subarray(at, at + CHUNK_BYTES);
        sql.run("INSERT INTO table_chunks VALUES (?, ?, ?)", id, table, chunk);
      }
    },
    async read(table, from, sizeBytes) {
      const pieces: Uint8Array<ArrayBuffer>[] = [];
      const [first, end] = [firstRowid(table), from + sizeBytes];
      for (let at = from; at < end && hasChunks(); at += CHUNK_BYTES - (at % CHUNK_BYTES)) {
        const [row] = sql.all<{ piece: ArrayBuffer | Uint8Array<ArrayBuffer> }>(
          "SELECT substr(bytes, ?, ?) AS piece FROM table_chunks WHERE id = ? AND table_id = ?",
          1 + (at % CHUNK_BYTES),
          end - at,
          first + Math.floor(at / CHUNK_BYTES),
          table,
        );
        if (row === undefined) break;
        pieces.push(new Uint8Array(row.piece));
      }
      const [only] = pieces;
      return only !== undefined && pieces.length === 1 ? only : concatBytes(pieces);
    },
    async remove(tables) {
      if (!hasChunks()) return;
      for (const table of tables) {
        const first = firstRowid(table);
        const statement = "DELETE FROM table_chunks WHERE id >= ? AND id < ? AND table_id = ?";
        sql.run(statement, first, first + CHUNKS_MAX, table);
      }
    },
    async list() {
      const rows = hasChunks() ? sql.all<{ table_id: string }>(TABLE_IDS) : [];
      return rows.map(({ table_id }) => table_id);
    },
  };
}

function firstRowid(table: string): number {
  const { high, low } = hash64(table);
  return ((high % 2 ** HASH_HIGH_BITS) * 2 ** 32 + low) * CHUNKS_MAX;
}
