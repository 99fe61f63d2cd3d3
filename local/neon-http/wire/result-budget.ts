import { RESPONSE_MAX_BYTES, type SqlText } from "../database.ts";

/**
 * Checks row by row whether a result still fits in a response, so that an oversized result is stopped early and its
 * transaction rolled back. Rows are measured in the format that Neon's driver requests: JSON arrays, each followed by a
 * comma.
 */
export class ResultBudget {
  #leftBytes: number;

  constructor(maxBytes: number = RESPONSE_MAX_BYTES) {
    this.#leftBytes = maxBytes;
  }

  /** Counts a row. Returns false once the rows exceed the budget. */
  take(row: readonly SqlText[]): boolean {
    this.#leftBytes -= Buffer.byteLength(JSON.stringify(row)) + 1;
    return this.#leftBytes >= 0;
  }
}
