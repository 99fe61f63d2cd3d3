/**
 * @module
 * Reads the tables `totals` and `sources`, which hold a row for each subject and each isolate and are no longer written.
 * Their rows are merged into the ledger, and deleted with its next write, so nothing is lost or counted twice.
 */
import type { Counters } from "../../shared/protocols/metrics/totals.ts";
import { readRows, type Sql } from "../sql.ts";
import type { Ledger } from "./ledger.ts";

/** Returns whether the tables exist. */
export function mergeSubjectRows(sql: Sql, ledger: Ledger, nowMs: number): boolean {
  if (readRows(sql, "SELECT 1 FROM sqlite_master WHERE name = 'totals'").length === 0) return false;
  const totals = readRows<{ subject: string; counters: string }>(sql, "SELECT * FROM totals");
  const sources = readRows<{ source: string; sequence: number }>(sql, "SELECT * FROM sources");
  ledger.addToTotals(
    Object.fromEntries(
      totals.map(({ subject, counters }) => [subject, JSON.parse(counters) as Counters]),
    ),
  );
  for (const { source, sequence } of sources) ledger.add({ source, sequence, delta: {} }, nowMs);
  return true;
}

/** Call this in the transaction that stores a ledger into which the rows were merged. */
export function dropSubjectRows(sql: Sql): void {
  sql.exec("DROP TABLE IF EXISTS totals; DROP TABLE IF EXISTS sources");
}
