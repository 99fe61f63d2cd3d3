/**
 * @module
 * Stores the highest fencing tokens with which each key was written (see `write-conditions.ts`). They are stored
 * separately from the SSTables, so that writes without a token usually cost nothing extra.
 */
import {
  FENCE_RETENTION_MS,
  type KnownOp,
  opsText,
  parseOps,
} from "../../../shared/protocols/records/write-conditions.ts";
import { Corrupt } from "../corruption.ts";
import type { KeyedEntry } from "../table/entry.ts";
import { IS_EXPIRED, MIRRORED_COLUMNS, MirroredRows } from "./mirrored-rows.ts";
import type { Sql } from "./sql.ts";

/** `until_ms` is 0 while the key exists and its value does not expire. */
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS fences (${MIRRORED_COLUMNS}) WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS fences_that_end ON fences (until_ms) WHERE until_ms > 0;
`;

/** Number of keys whose expired tokens one step deletes. All calls wait for the step. */
const FORGET_STEP_KEYS = 100;
const ROWS_PER_KEY = 2;

const TOKENS_LOST_MESSAGE =
  "the fencing tokens of this key are damaged: it accepts only writes without Kv-Fence, until a day after it is deleted";

export class FencingTokenRows {
  readonly rows: MirroredRows;
  readonly #sql: Sql;
  #hasTokens: boolean;
  /**
   * Whether any tokens belong to deleted or expiring keys, and are therefore scheduled for deletion. If such a key is
   * written again, that deletion must be cancelled.
   */
  #hasExpiringTokens: boolean;

  constructor(sql: Sql) {
    this.#sql = sql;
    this.rows = new MirroredRows(sql, {
      table: "fences",
      schema: SCHEMA,
      lost: TOKENS_LOST_MESSAGE,
    });
    this.#hasTokens = sql.all("SELECT 1 FROM fences LIMIT 1").length > 0;
    this.#hasExpiringTokens = this.#queryHasExpiringTokens();
  }

  /** Whether any key may have tokens, which every write must then keep up to date. */
  get hasTokens(): boolean {
    return this.#hasTokens;
  }

  /** Returns a key's tokens, or `Corrupt` if they are damaged, because a stale token could then not be detected. */
  of(key: string, nowMs: number): readonly KnownOp[] | Corrupt {
    const text = this.rows.get(key, nowMs);
    return text instanceof Corrupt ? text : parseOps(text ?? "");
  }

  /** Saves changed tokens. Call it in the transaction that saves the entries. */
  keep(
    fences: ReadonlyMap<string, readonly KnownOp[]>,
    entries: readonly KeyedEntry[],
    nowMs: number,
  ): void {
    for (const [key, ops] of fences) {
      this.rows.put({ name: key, text: opsText(ops) }, 0);
      this.#hasTokens = true;
    }
    if (!this.#hasTokens) return;
    for (const { key, content } of entries) {
      const keyEndsAtMs = content === null ? nowMs : content.untilMs;
      if (keyEndsAtMs !== undefined) this.#hasExpiringTokens = true;
      if (!this.#hasExpiringTokens) continue;
      const untilMs = keyEndsAtMs === undefined ? 0 : keyEndsAtMs + FENCE_RETENTION_MS;
      const update = `UPDATE fences SET until_ms = ?2 WHERE name = ?3 AND NOT ${IS_EXPIRED}`;
      this.#sql.run(update, nowMs, untilMs, key);
    }
  }

  /**
   * Deletes some expired tokens, and returns whether more may be left.
   *
   * @param addedKeys enlarges the step, so that it keeps up with batches that save the tokens of many keys
   */
  forget(nowMs: number, addedKeys: number): boolean {
    if (!this.#hasExpiringTokens) return false;
    const rowsMax = ROWS_PER_KEY * (FORGET_STEP_KEYS + addedKeys);
    const names = `SELECT name FROM fences WHERE ${IS_EXPIRED} LIMIT ?2`;
    // The plus sign makes SQLite look up the names, instead of scanning all expired rows.
    const statement = `DELETE FROM fences WHERE name IN (${names}) AND +${IS_EXPIRED} RETURNING 1`;
    const deleted = this.#sql.all(statement, nowMs, rowsMax);
    this.#hasExpiringTokens = this.#queryHasExpiringTokens();
    return deleted.length >= rowsMax;
  }

  #queryHasExpiringTokens(): boolean {
    return this.#sql.all("SELECT 1 FROM fences WHERE until_ms > 0 LIMIT 1").length > 0;
  }
}
