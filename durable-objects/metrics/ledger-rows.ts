/**
 * @module
 * Persists the metrics ledger as one string, in a single row unless it is very long, because every row written is
 * billed.
 *
 * Earlier versions stored a row for each subject and each isolate. Any such rows are merged into the ledger, and
 * deleted with the next write. Nothing is lost or counted twice, even if an earlier version ran again in between.
 */
import type { Counters, Totals } from "../../shared/protocols/metrics/totals.ts";
import { readRows, type Sql } from "../sql.ts";

/** A row holds up to 2 MB, and a character takes up to 3 bytes. */
const PART_CHARACTERS = 500_000;

const SCHEMA = "CREATE TABLE IF NOT EXISTS ledger (part INTEGER PRIMARY KEY, text TEXT NOT NULL)";

export function createLedgerRows(sql: Sql): void {
  sql.exec(SCHEMA);
}

export function readLedger(sql: Sql): string | null {
  const parts = readRows<{ text: string }>(sql, "SELECT text FROM ledger ORDER BY part");
  return parts.length === 0 ? null : parts.map(({ text }) => text).join("");
}

/**
 * Call this inside a transaction. `text` must include the result of `readLegacyRows`, because the legacy tables are
 * dropped.
 */
export function writeLedger(sql: Sql, text: string): void {
  const parts = Math.ceil(text.length / PART_CHARACTERS);
  for (let part = 0; part < parts; part += 1) {
    const from = part * PART_CHARACTERS;
    const piece = text.slice(from, from + PART_CHARACTERS);
    sql.exec("INSERT OR REPLACE INTO ledger VALUES (?, ?)", part, piece);
  }
  sql.exec("DELETE FROM ledger WHERE part >= ?", parts);
  sql.exec("DROP TABLE IF EXISTS totals; DROP TABLE IF EXISTS sources");
}

export interface LegacyRows {
  readonly totals: Totals;
  /** The sequence number of each isolate's last batch. */
  readonly added: ReadonlyMap<string, number>;
}

/** Reads the rows of an earlier version, or returns null if there are none. */
export function readLegacyRows(sql: Sql): LegacyRows | null {
  const tables = readRows(sql, "SELECT 1 FROM sqlite_master WHERE name = 'totals'");
  if (tables.length === 0) return null;
  const totals = readRows<{ subject: string; counters: string }>(sql, "SELECT * FROM totals");
  const sources = readRows<{ source: string; sequence: number }>(sql, "SELECT * FROM sources");
  return {
    totals: Object.fromEntries(
      totals.map(({ subject, counters }) => [subject, JSON.parse(counters) as Counters]),
    ),
    added: new Map(sources.map(({ source, sequence }) => [source, sequence])),
  };
}
