/**
 * @module
 * Persists the operation ids and results of recent writes, so that retries are still recognised after a restart. Batches with
 * an Idempotency-Key are retained longer, and are looked up by that key.
 *
 * The writes of one group share a text, in the group's row of the log. A row of its own costs as much as the write. The
 * table `ops` has the texts of groups without a row in the log, and those of a log that was flushed.
 */
import {
  type KnownOp,
  opsText,
  parseOps,
} from "../../../shared/protocols/records/write-conditions.ts";
import { Corrupt, type CorruptLocation } from "../corruption.ts";
import { checksummedText, isIntact, unsealedText } from "./checksummed-text.ts";
import { MirroredRows, TWIN_COLUMNS } from "./mirrored-rows.ts";
import { pagedRows } from "./paged-rows.ts";
import type { Sql } from "./sql.ts";

/** How many batches with an Idempotency-Key are remembered. The oldest are deleted first. */
const BATCHES_MAX = 1_000_000;
const ROWS_OF_BATCH = 2;
/** Some hundred bytes for each write. */
const ROWS_AT_ONCE = 10;
/** Writes of a flushed log that share a row. */
const COPIED_AT_ONCE = 500;
/** No row is kept for so long. A row with a later time is damaged. */
const KEPT_MS_MAX = 48 * 60 * 60_000;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS ops (place INTEGER PRIMARY KEY, until_ms INTEGER NOT NULL, known TEXT NOT NULL);
`;

/** Earlier versions stored the plain text, which ends with a semicolon. A sealed text ends with a quotation mark. */
const isEarlier = (known: string) => known.endsWith(";");

/** Remembers writes in the log; empty for none. */
export function knownText(ops: readonly KnownOp[]): string {
  return ops.length === 0 ? "" : checksummedText(opsText(ops));
}

/** The writes in a text of `knownText`; none if both of its copies are damaged. */
export function opsIn(known: string): readonly KnownOp[] {
  return parseOps(unsealedText<string>(known) ?? (isEarlier(known) ? known : ""));
}

/** The last of the rows that are no longer needed after a flush. */
export interface Copied {
  readonly lastPlace: string;
}

export class OpRows {
  /** Batches by their Idempotency-Key. */
  readonly batches: MirroredRows;
  readonly #sql: Sql;

  constructor(sql: Sql) {
    this.#sql = sql;
    sql.run(SCHEMA);
    this.batches = new MirroredRows(sql, {
      table: "batches",
      schema: `CREATE TABLE IF NOT EXISTS batches (${TWIN_COLUMNS});`,
      lost: "a batch with this Idempotency-Key was applied, but its stored response is damaged; with another key it counts as a new batch",
    });
  }

  keep(ops: readonly KnownOp[], batches: readonly KnownOp[]): void {
    if (ops.length > 0) this.#insert(ops, lastUntilMs(ops));
    for (const op of batches) {
      this.batches.put({ name: op.id, text: opsText([op]) }, op.untilMs);
    }
  }

  /**
   * Saves all remembered writes, before a flush deletes their rows in the log. `replace` then deletes the older rows of
   * this table.
   *
   * @param pause lets requests run
   */
  async copy(ops: readonly KnownOp[], pause: () => Promise<void>): Promise<Copied> {
    const [last] = this.#sql.all<{ place: string | null }>(
      "SELECT CAST(MAX(place) AS TEXT) AS place FROM ops",
    );
    // The same for all rows: if `forget` emptied the table in a pause, the next row would get the place of an older one.
    const untilMs = lastUntilMs(ops);
    for (let at = 0; at < ops.length; at += COPIED_AT_ONCE) {
      if (at > 0) await pause();
      this.#insert(ops.slice(at, at + COPIED_AT_ONCE), untilMs);
    }
    return { lastPlace: last?.place ?? "0" };
  }

  replace({ lastPlace }: Copied): void {
    this.#sql.run("DELETE FROM ops WHERE place <= CAST(? AS INTEGER)", lastPlace);
  }

  /** The remembered writes of this table, the oldest first. */
  *known(nowMs: number): Generator<readonly KnownOp[]> {
    for (const { known } of this.#all()) {
      yield opsIn(known).filter(({ untilMs }) => untilMs >= nowMs);
    }
  }

  /** A remembered batch. Null when it is new; `Corrupt` when it came before but its result is damaged. */
  batch(id: string): KnownOp | Corrupt | null {
    const known = this.batches.get(id);
    return known instanceof Corrupt ? known : (parseOps(known ?? "")[0] ?? null);
  }

  /**
   * Deletes expired rows. They expire roughly in their order, so it only searches for the first row that is still
   * needed.
   */
  forget(nowMs: number): void {
    for (const table of ["ops", "batches"]) {
      const firstKept = `SELECT rowid FROM ${table} WHERE until_ms BETWEEN ? AND ? ORDER BY rowid LIMIT 1`;
      const kept = `COALESCE((${firstKept}), ${Number.MAX_SAFE_INTEGER})`;
      this.#sql.run(`DELETE FROM ${table} WHERE rowid < ${kept}`, nowMs, nowMs + KEPT_MS_MAX);
    }
    const newest = "SELECT MAX(rowid) FROM batches";
    const rowsMax = ROWS_OF_BATCH * BATCHES_MAX;
    this.#sql.run(`DELETE FROM batches WHERE rowid <= (${newest}) - ?`, rowsMax);
  }

  /** Damaged rows, except those of batches with an Idempotency-Key. */
  damaged(): readonly CorruptLocation[] {
    const damaged: CorruptLocation[] = [];
    for (const { place, known } of this.#all()) {
      if (isIntact(known) || isEarlier(known)) continue;
      const detail =
        unsealedText(known) === null
          ? "the row is damaged: after a restart, a retry of one of its writes would be applied again"
          : "one copy of the row is damaged; nothing is lost as long as the other copy is intact";
      damaged.push({ table: "ops", block: Number(place), detail });
    }
    return damaged;
  }

  #insert(ops: readonly KnownOp[], untilMs: number): void {
    this.#sql.run("INSERT INTO ops (until_ms, known) VALUES (?, ?)", untilMs, knownText(ops));
  }

  #all() {
    const query = `SELECT CAST(place AS TEXT) AS place, known FROM ops
      WHERE ops.place > CAST(? AS INTEGER) ORDER BY ops.place LIMIT ?`;
    return pagedRows<{ place: string; known: string }>(this.#sql, query, ROWS_AT_ONCE);
  }
}

function lastUntilMs(ops: readonly KnownOp[]): number {
  return ops.reduce((lastMs, { untilMs }) => Math.max(lastMs, untilMs), 0);
}
