/**
 * @module
 * Backpressure: decides whether the store can take a write. While flushes and compactions are behind, writes are slowed
 * down. When they are too far behind, or memory is used up, writes are rejected before any part of them was applied.
 *
 * A write that is slowed down or rejected also starts the background work: an alarm that was lost would otherwise never
 * be set again.
 */
import type { Sleep } from "../../../shared/kernel/time.ts";
import type { StoreRows } from "../rows/store-rows.ts";
import type { Shape } from "../size-settings.ts";
import type { StoreState } from "../store-state.ts";
import type { StoreWrite, StoreWritten } from "../write-types.ts";
import type { Account } from "./isolate-memory.ts";
import { sizeOfEntry } from "./memtable.ts";

/** With so many tables in level 0 writes are slowed down, and with so many they are rejected. */
const FLUSHED_SLOW = 10;
const FLUSHED_STOP = 20;
/** The same for data that is in no table yet. The unit is one full memtable, or the log that one memtable may fill. */
const UNSORTED_SLOW = 2;
const UNSORTED_STOP = 4;
const DELAY_MS_MAX = 20;
const STALLED_MS = 1_000;

export interface BackpressureParts {
  readonly state: StoreState;
  readonly rows: StoreRows;
  readonly account: Account;
  readonly shape: Shape;
  readonly clock: () => number;
  readonly sleep: Sleep;
  /** Starts the background work. */
  readonly onBehind: () => void;
  /** Starts the background work if it may free space. */
  readonly onFull: () => void;
}

export class Backpressure {
  readonly #parts: BackpressureParts;
  #arrivingBytes = 0;
  #stalls = 0;

  constructor(parts: BackpressureParts) {
    this.#parts = parts;
  }

  /** How many writes were slowed down or rejected. */
  get stalls(): number {
    return this.#stalls;
  }

  /**
   * Runs `work`, which applies the operations, unless the store is full or cannot keep up. The operations count as
   * memory from now on; otherwise a burst of writes would be noticed only after it was over.
   */
  async during(
    operations: readonly Pick<StoreWrite, "key" | "content">[],
    work: () => Promise<StoreWritten>,
  ): Promise<StoreWritten> {
    const { state, shape, onFull } = this.#parts;
    const isGrowing = operations.some(({ content }) => content !== null);
    if (isGrowing && state.tableBytes >= shape.storeBytes) {
      onFull();
      return { kind: "full" };
    }
    const bytes = operations.reduce((sum, { key, content }) => sum + sizeOfEntry(key, content), 0);
    this.#count(bytes);
    try {
      return (await this.#stalled()) ?? (await work());
    } finally {
      this.#count(-bytes);
    }
  }

  #count(bytes: number): void {
    this.#arrivingBytes += bytes;
    this.#parts.account.add(bytes);
  }

  async #stalled(): Promise<StoreWritten | null> {
    const { state, rows, account, clock, sleep, onBehind } = this.#parts;
    if (account.pressure() > 0) account.reclaim(clock());
    const pressure = Math.max(account.pressure(), this.#lag());
    if (pressure <= 0) return null;
    this.#stalls += 1;
    onBehind();
    if (pressure >= 1) {
      const isBlocked = (state.levels[0]?.length ?? 0) >= FLUSHED_STOP;
      const damage = isBlocked ? rows.facts.damage : null;
      return { kind: "stalled", retryAfterMs: STALLED_MS, damage };
    }
    await sleep(pressure * DELAY_MS_MAX);
    return null;
  }

  /** 0 or less while flushes and compactions keep up; 1 or more when writes must be rejected. */
  #lag(): number {
    const { state, shape } = this.#parts;
    const flushed = state.levels[0]?.length ?? 0;
    const unsorted = Math.max(
      (state.unsortedBytes + this.#arrivingBytes) / shape.memtableBytes,
      state.logBytes / shape.logBytes,
    );
    return Math.max(
      (flushed - FLUSHED_SLOW) / (FLUSHED_STOP - FLUSHED_SLOW),
      (unsorted - UNSORTED_SLOW) / (UNSORTED_STOP - UNSORTED_SLOW),
    );
  }
}
