/**
 * @module
 * The storage engine: a log-structured merge tree with one writer. Writes go to a log and to memory, from there
 * into sorted tables, and compactions merge these tables in the background (O'Neil et al., "The Log-Structured
 * Merge-Tree", 1996; LevelDB, "impl").
 *
 * 1. A write is acknowledged after it has been appended to the log. The platform holds the reply back until the log is
 *    on disk.
 * 2. Background work runs one piece at a time: a flush, a step of a compaction, a deletion of tables.
 * 3. A write that the store has no capacity for is rejected before any part of it was applied.
 *
 * A crash is safe at any point (`test/crash.test.ts` crashes before each statement):
 *
 * - Before a write's row is in the log, the write has not happened, and nobody was told otherwise.
 * - Before a new table is in the manifest, the log still has everything. The next alarm deletes the table.
 * - Between two steps of a compaction, the next alarm continues after the last finished table.
 * - Before replaced tables are deleted, the next alarm deletes them.
 *
 * Deleted, expired and replaced values are garbage. It is collected when there is much of it (`garbage.ts`), when a write
 * finds no space (`space-guard.ts`), and where it slows down a list (`scan.ts`).
 *
 * A write passes `backpressure.ts` and joins a group of up to 32 (`write-group.ts`). `committer.ts` checks conditions and
 * replays, appends one row to the log, and then updates the memtable. A full memtable becomes a level 0 table, in the
 * transaction that deletes its log rows. An alarm merges tables into deeper levels.
 *
 * A read tries the memtables, then the tables from newest to oldest. Bloom filters rule out most tables; the others cost
 * one block each, read through a cache.
 */
import type { After, Sleep } from "../../shared/kernel/time.ts";
import type { GroupCommitWindow } from "../group-commit-window.ts";
import { Compactor } from "./compaction/compactor.ts";
import { Corrupt } from "./corruption.ts";
import { Expiry } from "./expiry.ts";
import { ALL_KEYS, type KeyRange } from "./key-range.ts";
import { KEYS_AT_ONCE, type ReadEntry, readMany } from "./read-many.ts";
import { Headroom } from "./rows/headroom.ts";
import type { Sql } from "./rows/sql.ts";
import { StoreRows } from "./rows/store-rows.ts";
import { type Page, type Range, scan } from "./scan.ts";
import type { Shape } from "./size-settings.ts";
import { TableReader } from "./storage/table-reader.ts";
import type { TableStorage } from "./storage/table-storage.ts";
import { type KeyLookup, StoreState } from "./store-state.ts";
import { type Entry, LOST, withoutValue } from "./table/entry.ts";
import type { TableMeta } from "./table/table.ts";
import { VERIFY_BYTES, type Verified, type VerifiedParts, verify } from "./verify.ts";
import { Backpressure } from "./write/backpressure.ts";
import { type Committed, Committer, type PendingWrite } from "./write/committer.ts";
import { flush } from "./write/flush.ts";
import { IdempotencyCache } from "./write/idempotency-cache.ts";
import type { Account } from "./write/isolate-memory.ts";
import { SpaceGuard } from "./write/space-guard.ts";
import { WriteGroup } from "./write/write-group.ts";
import type {
  BatchOperation,
  StoreBatch,
  StoreIncrement,
  StoreWrite,
  StoreWritten,
} from "./write-types.ts";

/** The shortest time between two calls of `onWork` by writes that were slowed down. */
const CALL_MS = 1_000;
/** How many tables are deleted before requests may run. SQLite reads every page that it frees. */
const REMOVED_AT_ONCE = 4;

/** What an increment weighs for backpressure: no sum is longer. */
const COUNTER = { type: "application/json", value: new Uint8Array(25) };

export interface LsmParts {
  readonly sql: Sql;
  readonly storage: TableStorage;
  readonly account: Account;
  readonly shape: Shape;
  readonly clock: () => number;
  readonly sleep: Sleep;
  readonly after: After;
  readonly gatherTime: GroupCommitWindow;
  readonly newId: () => string;
  /** New writes get higher sequences than this one. Default: 0. */
  readonly firstSequence?: number;
  /** Called when `work()` has something to do. */
  readonly onWork: () => void;
}

export class LsmStore {
  readonly #parts: LsmParts;
  readonly #rows: StoreRows;
  readonly #state: StoreState;
  readonly #expiry: Expiry;
  readonly #committer: Committer;
  readonly #compactor: Compactor;
  readonly #group: WriteGroup<PendingWrite, Committed>;
  readonly #backpressure: Backpressure;
  #background: Promise<unknown> = Promise.resolve();
  #isFlushing = false;
  #hasNoOrphans = false;
  #calledAtMs = 0;

  /** @throws Corrupt when the log or the manifest is damaged so badly that no key can be served */
  constructor(parts: LsmParts) {
    const { sql, storage, account, shape, clock, sleep, firstSequence = 0 } = parts;
    this.#parts = parts;
    this.#rows = new StoreRows(sql);
    const reader = new TableReader(storage, account);
    this.#state = new StoreState(this.#rows, reader, account);
    const [state, rows] = [this.#state, this.#rows];
    const recent = new IdempotencyCache(account);
    for (const ops of rows.known(clock())) {
      for (const op of ops) recent.add(op);
      recent.release(clock());
    }
    const expiry = new Expiry(rows, clock);
    this.#expiry = expiry;
    this.#committer = new Committer({ ...parts, state, rows, recent, expiry, firstSequence });
    const headroom = new Headroom({ sql, rows, shape, clock });
    const compactor = new Compactor({ ...parts, state, rows, expiry, headroom });
    this.#compactor = compactor;
    this.#group = new WriteGroup(
      (pending) => this.#committer.commit(pending),
      sleep,
      parts.gatherTime,
    );
    const onBehind = () => this.#callBackground();
    const collect = () => this.#collect(ALL_KEYS);
    const space = new SpaceGuard({ ...parts, state, rows, headroom, compactor, collect });
    const pressed = { state, rows, account, shape, clock, sleep, onBehind, space };
    this.#backpressure = new Backpressure({ ...pressed, after: parts.after, background: this });
    // An earlier alarm may be lost: the platform gives up after an alarm has failed several times.
    if (this.hasWork) onBehind();
  }

  /** For `stats` and `verify`. */
  get parts(): VerifiedParts & { readonly account: Account; readonly stalls: number } {
    const { account } = this.#parts;
    return { state: this.#state, rows: this.#rows, account, stalls: this.#backpressure.stalls };
  }

  /** Null when the key does not exist. @throws Corrupt */
  async get(key: string): Promise<Entry | null> {
    const nowMs = this.#expiry.nowMs();
    const { entry } = await this.#state.look(key);
    return this.#expiry.existing(entry, nowMs);
  }

  /** The time by which values expire. */
  get nowMs(): number {
    return this.#expiry.nowMs();
  }

  /** Several keys at one instant: see `readMany`. @throws Corrupt */
  getMany(keys: readonly string[], bytesMax: number): Promise<readonly (ReadEntry | null)[]> {
    const { account } = this.#parts;
    return readMany(this.#state, keys, { bytesMax, account, expiry: this.#expiry });
  }

  /** Whether the key exists, or is remembered as deleted or expired. @throws Corrupt */
  async knows(key: string): Promise<boolean> {
    return (await this.#state.look(key)).entry !== null;
  }

  /** Replaces damaged data. @throws Corrupt when a condition or an increment depends on damaged data */
  async write(write: StoreWrite | StoreIncrement): Promise<StoreWritten> {
    const replayed = this.#committer.replayOf(write);
    if (replayed !== null) return replayed;
    const content = "by" in write ? COUNTER : write.content;
    const asBatch = { operations: [{ key: write.key, content }], expiresAtMs: write.expiresAtMs };
    return await this.#backpressure.during(asBatch, async () => {
      for (;;) {
        const lookup = await this.#lookFor(write);
        const answer = await this.#commit({ kind: "write", write, lookup });
        if (answer.kind !== "look_again") return answer;
      }
    });
  }

  /** @throws Corrupt when a condition depends on damaged data */
  async writeBatch(batch: StoreBatch): Promise<StoreWritten> {
    // A repeat reads and writes nothing, so neither damage nor backpressure stops it.
    if (this.#committer.knowsBatch(batch.op)) {
      const answer = await this.#commit({ kind: "batch", batch, lookup: new Map() });
      if (answer.kind !== "look_again") return answer;
    }
    return await this.#backpressure.during(batch, async () => {
      for (;;) {
        const lookup = await this.#lookForAll(batch.operations);
        const answer = await this.#commit({ kind: "batch", batch, lookup });
        if (answer.kind !== "look_again") return answer;
      }
    });
  }

  /** @throws Corrupt */
  scan(range: Range): Promise<Page> {
    const onGone = (passed: KeyRange) => {
      void this.#collect(passed).then(() => this.hasWork && this.#parts.onWork());
    };
    return scan(this.#state, range, { ...this.#parts, expiry: this.#expiry, onGone });
  }

  /** Writes everything that is in memory into tables. */
  flush(): Promise<void> {
    return this.#inTurn(async () => {
      // A memtable whose flush failed earlier comes first.
      const isLeftOver = this.#state.frozen !== null;
      await this.#flushFrozen();
      if (isLeftOver) await this.#flushFrozen();
    });
  }

  /**
   * Plans to merge all tables into one level. `work()` does it.
   *
   * @param dropsDamage leaves out damaged blocks; older values of their keys may then show up again
   */
  compactAll({ dropsDamage }: { readonly dropsDamage: boolean }): void {
    this.#compactor.planWhole(dropsDamage);
    if (this.#compactor.hasWork) this.#parts.onWork();
  }

  /** Does one step of the background work. Returns whether there is more to do. */
  async work(): Promise<boolean> {
    await this.#inTurn(async () => {
      await this.#flushDue();
      await this.#holding(2 * this.#parts.shape.tableBytes, () => this.#compactor.step());
      this.#backpressure.stepped();
      const retired = this.#state.pins.release();
      for (const table of retired) this.#state.reader.forget(table);
      await this.#remove(retired.map(({ id }) => id));
    });
    return this.hasWork;
  }

  /** Whether `work()` has something to do. */
  get hasWork(): boolean {
    return this.#isFlushDue || this.#compactor.hasWork;
  }

  /** When expired values will next give `work()` something to do. Null if they never will. */
  get nextExpiryMs(): number | null {
    return this.#compactor.nextExpiryMs;
  }

  /** Whether readers still use tables that will be deleted after that. */
  get isRead(): boolean {
    return this.#state.pins.retired.length > 0;
  }

  /** It has neither a table nor a write in memory. */
  get isUnused(): boolean {
    return this.#state.memtableBytes === 0 && !this.#state.frozen && this.tables().length === 0;
  }

  tables(): readonly TableMeta[] {
    return this.#state.levels.flat();
  }

  /** Checks the next part of the rows and tables. `after` is where the previous call stopped. */
  verify(after: string, bytesMax: number = VERIFY_BYTES): Promise<Verified> {
    const { clock, sleep } = this.#parts;
    return verify(this.parts, after, { clock, pause: () => sleep(0), bytesMax });
  }

  /** Deletes what a crash or a failed call left behind. Checks once after each. */
  removeOrphans(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#hasNoOrphans) return;
      this.#hasNoOrphans = true;
      await this.#remove(await this.#orphans());
    });
  }

  /** The tables that are not in the manifest. They can be deleted. */
  async #orphans(): Promise<readonly string[]> {
    const outputs = this.#rows.facts.compaction?.outputs ?? [];
    const { levels, pins } = this.#state;
    const known = new Set([...levels.flat(), ...pins.retired, ...outputs].map(({ id }) => id));
    const tables = await this.#parts.storage.list();
    const orphans = tables.filter((id) => !known.has(id));
    // The platform may have replaced this object while it still runs. Then these orphans may be tables of its
    // successor. But an object that was replaced cannot save this row, and the platform holds back the deletion in R2
    // until the row is saved.
    if (orphans.length > 0) this.#rows.note({});
    return orphans;
  }

  /** The keys that have a condition. Without their values, which could fill the memory. */
  async #lookForAll(
    operations: readonly BatchOperation[],
  ): Promise<ReadonlyMap<string, KeyLookup>> {
    const lookup = new Map<string, KeyLookup>();
    const look = async ({ key }: BatchOperation) => {
      const { entry, generation } = await this.#state.look(key);
      lookup.set(key, { entry: entry && withoutValue(entry), generation });
    };
    const asked = operations.filter(({ condition }) => condition && condition.kind !== "none");
    for (let at = 0; at < asked.length; at += KEYS_AT_ONCE) {
      await Promise.all(asked.slice(at, at + KEYS_AT_ONCE).map(look));
    }
    return lookup;
  }

  async #lookFor(write: StoreWrite | StoreIncrement): Promise<KeyLookup> {
    try {
      return await this.#state.look(write.key);
    } catch (error) {
      const needsEntry = "by" in write || write.condition.kind !== "none";
      if (!(error instanceof Corrupt) || needsEntry) throw error;
      return { entry: { sequence: 0, content: LOST }, generation: this.#state.generation };
    }
  }

  async #commit(pending: PendingWrite): Promise<Exclude<Committed, Corrupt>> {
    const answer = await this.#group.add(pending);
    if (answer instanceof Corrupt) throw answer;
    if (this.#state.isFull(this.#parts.shape) && !this.#isFlushing) {
      this.#isFlushing = true;
      const done = () => {
        this.#isFlushing = false;
      };
      // `work()` repeats a flush that fails here, and reports the error.
      this.#inTurn(() => this.#flushDue()).then(done, () => {
        done();
        this.#callBackground();
      });
    }
    return answer;
  }

  get #isFlushDue(): boolean {
    return this.#state.frozen !== null || this.#state.isFull(this.#parts.shape);
  }

  #callBackground(): void {
    const { clock, onWork } = this.#parts;
    if (clock() < this.#calledAtMs + CALL_MS) return;
    this.#calledAtMs = clock();
    onWork();
  }

  /** Counts the memory that `work` uses while it runs. */
  async #holding(bytes: number, work: () => Promise<void>): Promise<void> {
    const { account } = this.#parts;
    account.add(bytes);
    try {
      await work();
    } finally {
      account.add(-bytes);
    }
  }

  /** Flushes what is due. There may be nothing left when its turn comes. */
  async #flushDue(): Promise<void> {
    while (this.#isFlushDue) await this.#flushFrozen();
  }

  async #flushFrozen(): Promise<void> {
    const frozen = this.#state.freeze();
    if (frozen === null) return;
    // The new table, and a copy of it on its way to storage.
    await this.#holding(2 * frozen.memtable.bytes, () => {
      const [state, rows, committer] = [this.#state, this.#rows, this.#committer];
      return flush(frozen, { ...this.#parts, state, rows, committer, expiry: this.#expiry });
    });
    if (this.#compactor.hasWork) this.#parts.onWork();
  }

  /** Plans to remove the garbage of a range, including what only the memtable hides so far. */
  async #collect(range: KeyRange): Promise<void> {
    // `work()` repeats a flush that fails here, and reports the error.
    await this.flush().catch(() => {});
    this.#compactor.planCollection(range);
  }

  async #remove(tables: readonly string[]): Promise<void> {
    for (let at = 0; at < tables.length; at += REMOVED_AT_ONCE) {
      if (at > 0) await this.#parts.sleep(0);
      await this.#parts.storage.remove(tables.slice(at, at + REMOVED_AT_ONCE));
    }
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const turn = this.#background.then(work);
    this.#background = turn.catch(() => {
      // The failed call may have left a table that is not in the manifest.
      this.#hasNoOrphans = false;
    });
    return turn;
  }
}
