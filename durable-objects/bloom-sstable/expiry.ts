/**
 * @module
 * Decides whether a value has expired, consistently for all reads and conditions.
 *
 * A Durable Object's clock may go back slightly when the object moves to another machine, but a value that was reported
 * as expired must never reappear. The store therefore persists the time of its last such report. After a restart, the
 * store's time starts there and stays frozen until the clock catches up. This costs a row write only when an expiry is
 * first reported.
 */
import type { StoreRows } from "./rows/store-rows.ts";
import { isLive, type StoreEntry } from "./table/entry.ts";

export class Expiry {
  readonly #rows: StoreRows;
  readonly #clock: () => number;
  #latestMs: number;

  constructor(rows: StoreRows, clock: () => number) {
    this.#rows = rows;
    this.#clock = clock;
    this.#latestMs = rows.metadata.expiredMs ?? 0;
  }

  /** Returns the store's time, which never goes back. A read calls this before it looks up its keys. */
  nowMs(): number {
    this.#latestMs = Math.max(this.#latestMs, this.#clock());
    return this.#latestMs;
  }

  /** Returns the entry if it is live at `nowMs`. Otherwise records any expiry and returns null. */
  existing(entry: StoreEntry | null, nowMs: number): StoreEntry | null {
    if (entry === null || isLive(entry, nowMs)) return entry;
    this.recordExpiry(entry);
    return null;
  }

  /** Persists the entry's expiry. Call this before reporting to a caller that the key does not exist. */
  recordExpiry(entry: StoreEntry | null): void {
    const untilMs = entry?.content?.untilMs ?? 0;
    if (untilMs > (this.#rows.metadata.expiredMs ?? 0))
      this.#rows.updateMetadata({ expiredMs: this.#latestMs });
  }
}
