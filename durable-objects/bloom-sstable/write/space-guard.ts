/**
 * @module
 * Decides whether the store has space for a write. It is out of space when its tables have reached `storeBytes`, or
 * when only the reserve of its database is left (see `headroom.ts`).
 *
 * A write that finds no space starts a garbage collection, and is stalled while that runs. `full` therefore means that
 * there is no garbage left to collect. Deletes may use the reserve.
 */
import type { Clock, Sleep } from "../../../shared/kernel/time.ts";
import type { Compactor } from "../compaction/compactor.ts";
import type { Headroom } from "../rows/headroom.ts";
import type { StoreRows } from "../rows/store-rows.ts";
import type { SizeSettings } from "../size-settings.ts";
import type { StoreState } from "../store-state.ts";
import type { Stalled, StoreFull } from "../write-types.ts";

/**
 * When less than this share of the reserve is free, deletes are stalled, because compactions need the remaining space.
 */
const RESERVE_FOR_COMPACTION = 1 / 2;
/** When less than this share of the reserve is free, there is no room even for a flush. */
const RESERVE_FOR_FLUSH = 1 / 8;
/** A write is stalled after this many steps of deleting expired rows. Its retry continues with the rest. */
const FORGET_STEPS_MAX = 64;

const STALLED_FOR_GC: Stalled = { kind: "stalled", retryAfterMs: 250, damage: null };
const FULL: StoreFull = { kind: "full" };

export interface SpaceGuardDeps {
  readonly state: StoreState;
  readonly rows: StoreRows;
  readonly headroom: Headroom;
  readonly compactor: Compactor;
  readonly settings: SizeSettings;
  readonly clock: Clock;
  readonly sleep: Sleep;
  /** Flushes, and schedules garbage collection for all keys. Never rejects. */
  readonly collect: () => Promise<void>;
  /** Ends snapshots that keep replaced tables, and deletes a few such tables. Returns whether it did. Never rejects. */
  readonly freeTables: () => Promise<boolean>;
  /** Starts the background work. */
  readonly onWork: () => void;
}

export interface IncomingWrite {
  /** False if the write only deletes. */
  readonly isGrowing: boolean;
  /** The size of this write and of all others that are not in the log yet. */
  readonly bytes: number;
}

export class SpaceGuard {
  readonly #deps: SpaceGuardDeps;

  constructor(deps: SpaceGuardDeps) {
    this.#deps = deps;
  }

  /** Whether writes that add data have to wait for garbage collection, according to the last measurement. */
  get isExhausted(): boolean {
    const { state, headroom, settings } = this.#deps;
    return headroom.isShort || state.tableBytes >= settings.storeBytes;
  }

  /** Returns why the write must be rejected, or null if it may proceed. */
  async rejection(incoming: IncomingWrite): Promise<Stalled | StoreFull | null> {
    const { state, rows, headroom, compactor, clock, sleep, collect, freeTables, onWork } =
      this.#deps;
    do {
      if (this.#fits(incoming)) return null;
    } while (headroom.isShort && (await freeTables()));
    // A running read still uses replaced tables, whose space is about to become free.
    if (headroom.isShort && state.pins.retired.length > 0) return STALLED_FOR_GC;
    // Normally only accepted writes prune expired results, but a day's batch results can fill the database.
    for (let steps = 1; rows.forgetExpired(clock()) && headroom.isShort; steps += 1) {
      await sleep(0);
      if (this.#fits(incoming)) return null;
      if (steps === FORGET_STEPS_MAX) return STALLED_FOR_GC;
    }
    const canCollect = headroom.measure() >= RESERVE_FOR_FLUSH;
    if (canCollect && !compactor.prepareCollection()) await collect();
    if (this.#fits(incoming)) return null;
    if (!canCollect || !compactor.prepareWork()) return incoming.isGrowing ? FULL : null;
    onWork();
    return incoming.isGrowing && !compactor.prepareCollection() ? FULL : STALLED_FOR_GC;
  }

  #fits({ isGrowing, bytes }: IncomingWrite): boolean {
    const { state, headroom, settings } = this.#deps;
    const reserves = headroom.measure(bytes);
    if (!isGrowing) return reserves >= RESERVE_FOR_COMPACTION;
    return reserves >= 1 && state.tableBytes < settings.storeBytes;
  }
}
