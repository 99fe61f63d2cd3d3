/**
 * @module
 * The Durable Object's storage: rows of named entries, each with a TTL. A check is billed by the rows that it writes.
 * Therefore all counts of a key share one row, the table has no index, and a row is written only if a step has changed
 * it.
 */
import { readRows, type Sql } from "../sql.ts";

export const SWEEP_ROWS_MAX = 5_000;

const FOREVER = Number.MAX_SAFE_INTEGER;

/** The platform rejects alarms later than this. */
const ALARM_MS_MAX = Date.UTC(2189, 0, 1);

type RowEntry = readonly [name: string, value: unknown, untilMs: number];

export function createRows(sql: Sql): void {
  sql.exec(
    "CREATE TABLE IF NOT EXISTS counts (name TEXT PRIMARY KEY, entries TEXT NOT NULL, until_ms INTEGER NOT NULL) WITHOUT ROWID",
  );
}

/** The rows that one step works with. */
export class Rows {
  readonly #sql: Sql;
  readonly #nowMs: number;
  readonly #loadedRows = new Map<string, Row>();

  constructor(sql: Sql, nowMs: number) {
    this.#sql = sql;
    this.#nowMs = nowMs;
  }

  /** Returns the row that holds all of this key's usage. */
  ofKey(key: string): Row {
    return this.named(`key ${key}`);
  }

  /** Returns up to `limit` keys that sort after `key`, in order, each with its row. */
  keysAfter(key: string, limit: number): [key: string, row: Row][] {
    const query =
      "SELECT name, entries FROM counts WHERE name > ? AND name < 'key!' ORDER BY name LIMIT ?";
    return readRows<Record<"name" | "entries", string>>(this.#sql, query, `key ${key}`, limit).map(
      (row) => [
        row.name.slice("key ".length),
        new Row(JSON.parse(row.entries) as RowEntry[], this.#nowMs),
      ],
    );
  }

  named(name: string): Row {
    return this.#loadedRows.getOrInsertComputed(name, () => new Row(this.#read(name), this.#nowMs));
  }

  /** Writes the rows that have changed, and returns whether there were any. */
  save(): boolean {
    const changed = [...this.#loadedRows].filter(([, row]) => row.isChanged);
    for (const [name, { entries }] of changed) {
      // With `VALUES`, a full database would abort the transaction and reset the object, which then could not schedule
      // a sweep.
      this.#sql.exec(
        "INSERT INTO counts SELECT ?, ?, ? WHERE TRUE ON CONFLICT (name) DO UPDATE SET entries = excluded.entries, until_ms = excluded.until_ms",
        name,
        JSON.stringify(entries),
        Math.max(0, ...entries.map(([, , untilMs]) => untilMs)),
      );
    }
    return changed.length > 0;
  }

  #read(name: string): readonly RowEntry[] {
    const query = "SELECT entries FROM counts WHERE name = ?";
    const [row] = readRows<{ entries: string }>(this.#sql, query, name);
    return row === undefined ? [] : (JSON.parse(row.entries) as RowEntry[]);
  }
}

export class Row {
  entries: readonly RowEntry[];
  isChanged = false;
  readonly #nowMs: number;

  constructor(stored: readonly RowEntry[], nowMs: number) {
    this.entries = stored.filter(([, , untilMs]) => untilMs >= nowMs);
    this.#nowMs = nowMs;
  }

  get<Value>(name: string): Value | undefined {
    return this.entries.find(([entryName]) => entryName === name)?.[1] as Value | undefined;
  }

  /** An entry without `ttlMs` never expires. */
  set(name: string, value: unknown, ttlMs = FOREVER): void {
    this.delete(name);
    if (ttlMs <= 0) return;
    this.entries = [...this.entries, [name, value, Math.min(this.#nowMs + ttlMs, FOREVER)]];
    this.isChanged = true;
  }

  delete(name: string): void {
    const otherEntries = this.entries.filter(([entryName]) => entryName !== name);
    this.isChanged ||= otherEntries.length < this.entries.length;
    this.entries = otherEntries;
  }
}

/**
 * Deletes expired rows.
 *
 * @returns when to sweep again if the object stays idle, which is when the last row expires. Null if no row will expire
 */
export function sweep(sql: Sql, nowMs: number): number | null {
  const deleted = sql.exec(
    "DELETE FROM counts WHERE name IN (SELECT name FROM counts WHERE until_ms < ? LIMIT ?) RETURNING 1",
    nowMs,
    SWEEP_ROWS_MAX,
  );
  if (deleted.toArray().length === SWEEP_ROWS_MAX) return nowMs;
  const query = "SELECT MAX(until_ms) + 1 AS atMs FROM counts WHERE until_ms < ?";
  return readRows<{ atMs: number | null }>(sql, query, ALARM_MS_MAX)[0]?.atMs ?? null;
}
