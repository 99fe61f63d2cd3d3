/**
 * @module
 * Decides whether a value has expired, consistently for all reads and conditions.
 *
 * The clock of an object may go back a little when the object moves to another machine. But a value that a caller has
 * heard to be expired must not come back. So the store saves the time at which it last said that, and after a restart its
 * time begins there: it stands still until the clock has caught up. That costs a row only when a caller is the first to hear
 * of an expiry.
 */
import type { StoreRows } from "./rows/store-rows.ts";
import { type Entry, isLive } from "./table/entry.ts";

export class Expiry {
  readonly #rows: StoreRows;
  readonly #clock: () => number;
  #latestMs: number;

  constructor(rows: StoreRows, clock: () => number) {
    this.#rows = rows;
    this.#clock = clock;
    this.#latestMs = rows.facts.expiredMs ?? 0;
  }

  /** The time of the store, which never goes back. A read takes it before it looks for its keys. */
  nowMs(): number {
    this.#latestMs = Math.max(this.#latestMs, this.#clock());
    return this.#latestMs;
  }

  /** What a caller may hear of a key: its entry, or null when the key did not exist at that time. */
  existing(entry: Entry | null, nowMs: number): Entry | null {
    if (entry === null || isLive(entry, nowMs)) return entry;
    this.tellGone(entry);
    return null;
  }

  /** Call it before a caller hears that the key of this entry does not exist. */
  tellGone(entry: Entry | null): void {
    const untilMs = entry?.content?.untilMs ?? 0;
    if (untilMs > (this.#rows.facts.expiredMs ?? 0)) this.#rows.note({ expiredMs: this.#latestMs });
  }
}
