/**
 * @module
 * Persists the metrics ledger as one string, in a single row unless it is very long, because every row written is
 * billed.
 */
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

/** Call this inside a transaction. */
export function writeLedger(sql: Sql, text: string): void {
  const parts = Math.ceil(text.length / PART_CHARACTERS);
  for (let part = 0; part < parts; part += 1) {
    const from = part * PART_CHARACTERS;
    const piece = text.slice(from, from + PART_CHARACTERS);
    sql.exec("INSERT OR REPLACE INTO ledger VALUES (?, ?)", part, piece);
  }
  sql.exec("DELETE FROM ledger WHERE part >= ?", parts);
}
