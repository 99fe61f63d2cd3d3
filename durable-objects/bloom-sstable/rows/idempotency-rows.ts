/**
 * @module
 * Persists the operation IDs and results of recent writes, so that retries are still recognized after a restart.
 * Batches and increments with the caller's own Idempotency-Key are retained longer, and are looked up by that key. These
 * are the "idempotency records", which a backup includes.
 *
 * The results of a write group are serialized together into the group's log row, because a separate row would cost as
 * much as the write itself. The table `ops` holds the results of groups that have no log row, whose results are too
 * large for it, or whose log rows have been flushed.
 */

import {
  type KnownOp,
  opsText,
  parseOps,
} from "../../../shared/protocols/records/write-conditions.ts";
import { Corrupt, type CorruptLocation } from "../corruption.ts";
import { lacksChecksum } from "../migrations.ts";
import type { IdempotencyRecord, RecordChanges } from "../write-types.ts";
import { checksummedText, isIntact, parseChecksummedText } from "./checksummed-text.ts";
import { MIRRORED_COLUMNS, MirroredRows } from "./mirrored-rows.ts";
import { pagedRows, type Sql } from "./sql.ts";

/** How many batches with an Idempotency-Key are remembered. The oldest are deleted first. */
const BATCHES_MAX = 1_000_000;
const ROWS_PER_BATCH = 2;
/**
 * Number of expired rows that one step deletes. All calls wait for the step, and a whole day's results can be due at
 * once. `ops` has larger steps, because the first write after each wake reads what is left of it.
 */
const FORGET_STEP_ROWS = { ops: 1_000, batches: 100 * ROWS_PER_BATCH };
/** Page size for reading. It is small because a row holds many writes, at a few hundred bytes each. */
const READ_PAGE_SIZE = 10;
/** The memory that a result takes, apart from its counters. */
export const OP_BYTES = 320;
/** A row of `ops` is full at this size. */
const ROW_BYTES = 500 * OP_BYTES;
/** Leaves a log row, which can hold 2 MB, the room for its writes. A full group of ordinary results fits. */
const LOGGED_BYTES_MAX = 64 * OP_BYTES;
/** No row is retained this long, so a row with a later expiry must be damaged. */
const RETENTION_MS_MAX = 48 * 60 * 60_000;
/** The space that an idempotency record takes at most, with both rows and their index, apart from its counters. */
const RECORD_BYTES = 1_000;
export const RECORDS_PER_PAGE = 1_000;
/** A page ends early once the counters of its records have this size. */
const PAGE_COUNTER_BYTES = 1_000_000;
/** The form of a record's ID and fingerprint. */
export const RECORD_HASH: RegExp = /^[\w-]{1,64}$/;
/** No request has this fingerprint, so a resend of a write whose record is damaged fails, also after a restore. */
const DAMAGED_RECORD = { fingerprint: "damaged", result: "0" };

export interface RecordPage {
  readonly records: readonly IdempotencyRecord[];
  /** The records are those of the writes up to this sequence number. */
  readonly sequence: number;
  /** Where the next page starts. Null on the last page. */
  readonly after: string | null;
}

/** A moment in the store's history. */
interface Moment {
  readonly sequence: number;
  readonly nowMs: number;
}

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS ops (place INTEGER PRIMARY KEY, until_ms INTEGER NOT NULL, known TEXT NOT NULL);
`;

export const sizeOfOp = ({ counters = "" }: KnownOp): number => OP_BYTES + counters.length;
export const sizeOfRecord = ({ counters = "" }: IdempotencyRecord): number =>
  RECORD_BYTES + ROWS_PER_BATCH * counters.length;

/** Serializes the results of writes. Returns an empty string if there are none. */
export function serializeOps(ops: readonly KnownOp[]): string {
  return ops.length === 0 ? "" : checksummedText(opsText(ops));
}

/** Parses the output of `serializeOps`. Returns an empty list if both copies are damaged. */
export function deserializeOps(known: string): readonly KnownOp[] {
  return parseOps(parseChecksummedText<string>(known) ?? (lacksChecksum(known) ? known : ""));
}

/** The rows of `ops` up to `lastPlace`, a rowid, are obsolete once a flush completes, except for `retainedPlaces`. */
export interface CopyCheckpoint {
  readonly lastPlace: string;
  readonly retainedPlaces: readonly string[];
  /** The `generation` of the table to which these places refer. */
  readonly generation: number;
}

export class OpRows {
  /** The results of batches and increments, keyed by Idempotency-Key. */
  readonly batches: MirroredRows;
  readonly #sql: Sql;
  /** The place of each result that has been copied into a full row. */
  readonly #places = new WeakMap<KnownOp, string>();
  /** Changes whenever `forget` empties `ops`, because SQLite then numbers new rows from 1 again. */
  #generation = 0;

  constructor(sql: Sql) {
    this.#sql = sql;
    sql.run(SCHEMA);
    this.batches = new MirroredRows(sql, {
      table: "batches",
      schema: `CREATE TABLE IF NOT EXISTS batches (${MIRRORED_COLUMNS});`,
      lost: "a batch with this Idempotency-Key was applied, but its stored response is damaged; with another key it counts as a new batch",
    });
  }

  /** Results that do not fit must be saved with `keep`. */
  static fitInLogRow(ops: readonly KnownOp[]): boolean {
    return ops.reduce((bytes, op) => bytes + sizeOfOp(op), 0) <= LOGGED_BYTES_MAX;
  }

  keep(ops: readonly KnownOp[]): void {
    for (const { row } of splitIntoRows(ops)) this.#insert(row);
  }

  /** @param sequence that of the commit, which tells the snapshots that have these writes from those that lack them */
  keepLasting(ops: readonly KnownOp[], sequence: number): void {
    for (const op of ops) {
      this.batches.put({ name: op.id, text: opsText([op]), sequence }, op.untilMs);
    }
  }

  /** Lists idempotency records, oldest first, so that restored ones expire and are evicted in the same order. */
  list({ after, sequence, nowMs }: Moment & { readonly after: string }): RecordPage {
    const pageSize = RECORDS_PER_PAGE * ROWS_PER_BATCH;
    const rows = this.#sql.all<{ place: string; name: string; until_ms: number }>(
      `SELECT CAST(rowid AS TEXT) AS place, name, until_ms FROM batches
        WHERE rowid > CAST(? AS INTEGER) ORDER BY rowid LIMIT ${pageSize}`,
      after,
    );
    const records: IdempotencyRecord[] = [];
    let counterBytes = 0;
    for (const row of new Map(rows.map((row) => [row.name, row])).values()) {
      const record = this.#readRecord(row.name, row.until_ms, { sequence, nowMs });
      if (record !== null) records.push(record);
      counterBytes += record?.counters?.length ?? 0;
      if (counterBytes >= PAGE_COUNTER_BYTES) return { records, sequence, after: row.place };
    }
    return { records, sequence, after: rows[pageSize - 1]?.place ?? null };
  }

  #readRecord(id: string, untilMs: number, { sequence, nowMs }: Moment): IdempotencyRecord | null {
    const found = this.batches.find(id, nowMs);
    if (found instanceof Corrupt)
      return RECORD_HASH.test(id) ? { id, ...DAMAGED_RECORD, untilMs } : null;
    const [op] = parseOps(found?.text ?? "");
    if (!op?.version || op.effect === "refused") return null;
    // A row without a sequence number belongs to a batch, whose version is that number.
    if ((found?.sequence ?? Number(op.version)) > sequence) return null;
    const { body: fingerprint, version: result, counters } = op;
    return { id, fingerprint, result, ...(counters && { counters }), untilMs: op.untilMs };
  }

  change({ remove, add }: RecordChanges, { sequence, nowMs }: Moment): void {
    this.#sql.atomically(() => {
      const statement = `DELETE FROM batches
        WHERE name = ?1 AND EXISTS (SELECT 1 FROM batches WHERE name = ?1 AND until_ms = ?2)`;
      for (const { id, untilMs } of remove) this.#sql.run(statement, id, untilMs);
      for (const { id, fingerprint: body, result: version, counters, untilMs } of add) {
        if (untilMs < nowMs || this.batches.find(id, nowMs) !== null) continue;
        const op: KnownOp = { id, body, nonce: "", untilMs, effect: "updated", version, counters };
        this.keepLasting([op], sequence);
      }
    });
  }

  /**
   * Copies the results of recent writes into this table before a flush deletes their log rows. `replace` then deletes
   * the older rows of this table. Full rows stay as they are, so that a busy store copies most results only once.
   *
   * @param pause yields to requests
   */
  async copy(ops: readonly KnownOp[], pause: () => Promise<void>): Promise<CopyCheckpoint> {
    const lastPlace = this.#lastPlace();
    const retainedPlaces = [...new Set(ops.flatMap((op) => this.#places.get(op) ?? []))];
    const uncopied = ops.filter((op) => !this.#places.has(op));
    const generation = this.#generation;
    for (const { row, isFull } of splitIntoRows(uncopied)) {
      if (row[0] !== uncopied[0]) await pause();
      this.#insert(row);
      if (!isFull) break;
      const place = this.#lastPlace();
      for (const op of row) this.#places.set(op, place);
    }
    return { lastPlace, retainedPlaces, generation };
  }

  replace({ lastPlace, retainedPlaces, generation }: CopyCheckpoint): void {
    // The obsolete rows are gone already, and newer results may have their places.
    if (generation !== this.#generation) return;
    const statement = `DELETE FROM ops
      WHERE place <= CAST(? AS INTEGER) AND place NOT IN (SELECT value FROM json_each(?))`;
    this.#sql.run(statement, lastPlace, `[${retainedPlaces.join()}]`);
  }

  /** Yields the unexpired writes in this table. An interrupted `copy` leaves duplicates after newer writes. */
  *known(nowMs: number): Generator<readonly KnownOp[]> {
    for (const { known } of this.#readAllRows()) {
      yield deserializeOps(known).filter(({ untilMs }) => untilMs >= nowMs);
    }
  }

  /**
   * Returns a batch's stored result: null for a new batch, or `Corrupt` if the batch was applied but its result is
   * damaged.
   */
  batch(id: string, nowMs: number): KnownOp | Corrupt | null {
    const known = this.batches.get(id, nowMs);
    return known instanceof Corrupt ? known : (parseOps(known ?? "")[0] ?? null);
  }

  /** Deletes some expired rows, and returns whether more are left. */
  forget(nowMs: number): boolean {
    const isLive = `until_ms BETWEEN ?1 AND ?1 + ${RETENTION_MS_MAX}`;
    const isWithinLimit = `rowid > (SELECT MAX(rowid) FROM batches) - ${ROWS_PER_BATCH * BATCHES_MAX}`;
    const hasMoreOps = this.#forgetOldest("ops", nowMs, { isNeeded: isLive });
    const hasMoreBatches = this.#forgetOldest("batches", nowMs, {
      isNeeded: `${isLive} AND ${isWithinLimit}`,
      isFirstCopy: "copy = 0",
    });
    return hasMoreOps || hasMoreBatches;
  }

  /** Lists the damaged rows of `ops`. The `batches` table is checked separately. */
  damaged(): readonly CorruptLocation[] {
    const damaged: CorruptLocation[] = [];
    for (const { place, known } of this.#readAllRows()) {
      if (isIntact(known) || lacksChecksum(known)) continue;
      const detail =
        parseChecksummedText(known) === null
          ? "the row is damaged: after a restart, a retry of one of its writes would be applied again"
          : "one copy of the row is damaged; nothing is lost as long as the other copy is intact";
      damaged.push({ table: "ops", block: Number(place), detail });
    }
    return damaged;
  }

  /**
   * Rows expire roughly in insertion order, so a step ends at the first row that is still needed, or at its size limit.
   * It never separates two copies, which `verify` would report as damage.
   */
  #forgetOldest(
    table: keyof typeof FORGET_STEP_ROWS,
    nowMs: number,
    {
      isNeeded,
      isFirstCopy = "TRUE",
    }: { readonly isNeeded: string; readonly isFirstCopy?: string },
  ): boolean {
    const isPastStep = `rowid >= (SELECT MIN(rowid) FROM ${table}) + ${FORGET_STEP_ROWS[table]}`;
    const [end] = this.#sql.all<{ id: string; is_needed: number }>(
      `SELECT CAST(rowid AS TEXT) AS id, (${isNeeded}) AS is_needed FROM ${table}
        WHERE is_needed OR (${isPastStep} AND ${isFirstCopy}) ORDER BY rowid LIMIT 1`,
      nowMs,
    );
    const statement = `DELETE FROM ${table} WHERE rowid < CAST(? AS INTEGER)`;
    this.#sql.run(statement, end?.id ?? Number.MAX_SAFE_INTEGER);
    if (table === "ops" && end === undefined) this.#generation += 1;
    return end?.is_needed === 0;
  }

  #insert(ops: readonly KnownOp[]): void {
    const untilMs = latestExpiryMs(ops);
    this.#sql.run("INSERT INTO ops (until_ms, known) VALUES (?, ?)", untilMs, serializeOps(ops));
  }

  #lastPlace(): string {
    const query = "SELECT CAST(MAX(place) AS TEXT) AS place FROM ops";
    return this.#sql.all<{ place: string | null }>(query)[0]?.place ?? "0";
  }

  #readAllRows() {
    const query = `SELECT CAST(place AS TEXT) AS place, known FROM ops
      WHERE ops.place > CAST(? AS INTEGER) ORDER BY ops.place LIMIT ?`;
    return pagedRows<{ place: string; known: string }>(this.#sql, query, READ_PAGE_SIZE);
  }
}

function* splitIntoRows(ops: readonly KnownOp[]) {
  let [row, bytes]: [KnownOp[], number] = [[], 0];
  for (const op of ops) {
    row.push(op);
    bytes += sizeOfOp(op);
    if (bytes < ROW_BYTES) continue;
    yield { row, isFull: true };
    [row, bytes] = [[], 0];
  }
  if (row.length > 0) yield { row, isFull: false };
}

function latestExpiryMs(ops: readonly KnownOp[]): number {
  return ops.reduce((lastMs, { untilMs }) => Math.max(lastMs, untilMs), 0);
}
