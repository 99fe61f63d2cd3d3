/**
 * @module
 * Stores strings by name, each in two rows. The name is covered by each row's checksum, so a corrupted byte can neither
 * hide a string nor assign it to another name.
 */
import { Corrupt, type CorruptLocation } from "../corruption.ts";
import { takeUnmirroredRows } from "../migrations.ts";
import { textOfKey } from "../table/byte-key.ts";
import { decodeSingleCopy, encodeSingleCopy } from "./checksummed-text.ts";
import type { Sql } from "./sql.ts";

export const MIRRORED_COLUMNS =
  "name TEXT NOT NULL, copy INTEGER NOT NULL, until_ms INTEGER NOT NULL, known TEXT NOT NULL, PRIMARY KEY (name, copy)";

/** Whether a row has expired at the time `?1`. A row whose `until_ms` is 0 never expires. */
export const IS_EXPIRED = "(until_ms > 0 AND until_ms < ?1)";

const CHECK_PAGE_SIZE = 1_000;

interface NamedText {
  readonly name: string;
  readonly text: string;
  /** The store's sequence number when the text was saved. A row may lack it. */
  readonly sequence?: number;
}

interface MirroredTable {
  readonly table: string;
  /** The statement that creates the table, with `MIRRORED_COLUMNS`. */
  readonly schema: string;
  /** The error message for a name whose rows are both damaged. */
  readonly lost: string;
}

export class MirroredRows {
  readonly table: string;
  readonly #sql: Sql;
  readonly #lostMessage: string;

  constructor(sql: Sql, { table, schema, lost }: MirroredTable) {
    this.#sql = sql;
    this.table = table;
    this.#lostMessage = lost;
    const unmirrored = takeUnmirroredRows(sql, table);
    sql.run(schema);
    for (const { name, until_ms, text } of unmirrored) this.put({ name, text }, until_ms);
  }

  /**
   * Returns the stored string: null if there is none or it has expired, or `Corrupt` if both of its rows are damaged.
   * Expired rows are deleted in steps, so they may linger.
   */
  get(name: string, nowMs: number): string | Corrupt | null {
    const found = this.find(name, nowMs);
    return found === null || found instanceof Corrupt ? found : found.text;
  }

  /** Like `get`, but returns everything that was saved. */
  find(name: string, nowMs: number): NamedText | Corrupt | null {
    const rows = this.#sql.all<{ known: string; is_expired: number }>(
      `SELECT known, ${IS_EXPIRED} AS is_expired FROM ${this.table} WHERE name = ?2`,
      nowMs,
      name,
    );
    // No checksum covers the expiry, so the copies must agree.
    if (rows.every(({ is_expired }) => is_expired === 1)) return null;
    let isLost = false;
    for (const { known } of rows) {
      const namedText = decodeSingleCopy<NamedText>(known);
      if (namedText?.name === name) return namedText;
      isLost ||= namedText === null;
    }
    return isLost
      ? new Corrupt({ table: this.table, block: null, detail: this.#lostMessage })
      : null;
  }

  put(namedText: NamedText, untilMs: number): void {
    const statement = `INSERT OR REPLACE INTO ${this.table} VALUES (?1, 0, ?2, ?3), (?1, 1, ?2, ?3)`;
    this.#sql.run(statement, namedText.name, untilMs, encodeSingleCopy(namedText));
  }

  /**
   * Lists damaged rows, starting after the name `after`. `last` is the last name that was checked, or null at the end.
   */
  check(after: string): {
    readonly corrupt: readonly CorruptLocation[];
    readonly last: string | null;
  } {
    const mismatchConditions = ["known", "until_ms"].map(
      (column) => `MIN(${column}) < MAX(${column})`,
    );
    const isDamaged = ["COUNT(*) < 2", ...mismatchConditions].join(" OR ");
    const checkedRows = this.#sql.all<{ name: string; is_damaged: number }>(
      `SELECT name, ${isDamaged} AS is_damaged FROM ${this.table} WHERE name > ? GROUP BY name LIMIT ${CHECK_PAGE_SIZE}`,
      after,
    );
    const corrupt = checkedRows
      .filter(({ is_damaged }) => is_damaged === 1)
      .map(({ name }) => {
        const detail = `one of the two rows of ${textOfKey(name)} is damaged; nothing is lost as long as the other row is intact`;
        return { table: this.table, block: null, detail };
      });
    return { corrupt, last: checkedRows.at(-1)?.name ?? null };
  }
}
