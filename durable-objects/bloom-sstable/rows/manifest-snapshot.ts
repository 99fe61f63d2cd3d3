/**
 * @module
 * A copy of the manifest in as few rows as possible, so that a wake need not read a row for each table.
 *
 * It is only a cache: if it is missing or damaged, the store reads the manifest. It is never stale, because triggers
 * delete it whenever the manifest changes.
 */
import type { Levels } from "../compaction/levels.ts";
import { decodeSingleCopy, encodeSingleCopy } from "./checksummed-text.ts";
import { hasTable, type Sql } from "./sql.ts";

/** Half of what a Durable Object's row can hold, and enough for a few thousand tables. */
const PART_BYTES = 1_000_000;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS manifest_snapshot (part INTEGER PRIMARY KEY, text TEXT NOT NULL);
  CREATE TRIGGER IF NOT EXISTS manifest_inserted AFTER INSERT ON manifest BEGIN DELETE FROM manifest_snapshot; END;
  CREATE TRIGGER IF NOT EXISTS manifest_updated AFTER UPDATE ON manifest BEGIN DELETE FROM manifest_snapshot; END;
  CREATE TRIGGER IF NOT EXISTS manifest_deleted AFTER DELETE ON manifest BEGIN DELETE FROM manifest_snapshot; END;
`;

/** A manifest with fewer tables is cheap to read, and gets no snapshot. */
const TABLES_MIN = 12;

export class ManifestSnapshot {
  readonly #sql: Sql;
  /** The levels that were last read or saved. */
  #levels: Levels | null = null;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /** Returns null if there is no intact snapshot. */
  read(): Levels | null {
    if (!hasTable(this.#sql, "manifest_snapshot")) return null;
    const parts = this.#sql.all<{ text: string }>(
      "SELECT text FROM manifest_snapshot ORDER BY part",
    );
    this.#levels = decodeSingleCopy<Levels>(parts.map(({ text }) => text).join(""));
    return this.#levels;
  }

  /** Whether saving these levels would make the next wake cheaper. */
  isDue(levels: Levels): boolean {
    return levels !== this.#levels && levels.flat().length >= TABLES_MIN;
  }

  /** @param levels must be what the manifest lists */
  save(levels: Levels): void {
    const text = encodeSingleCopy(levels);
    this.#sql.atomically(() => {
      this.#sql.run(SCHEMA);
      this.#sql.run("DELETE FROM manifest_snapshot");
      for (let at = 0; at < text.length; at += PART_BYTES) {
        this.#sql.run(
          "INSERT INTO manifest_snapshot VALUES (?, ?)",
          at,
          text.slice(at, at + PART_BYTES),
        );
      }
    });
    this.#levels = levels;
  }
}
