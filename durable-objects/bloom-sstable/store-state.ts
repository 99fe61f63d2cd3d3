/**
 * @module
 * The state of a store in memory: the memtables, the levels, and how both are rebuilt after a restart.
 *
 * 1. A write is in the memtable only if its row is in the log. Everything that a reader sees therefore survives a
 *    crash.
 * 2. A memtable that is being flushed (`frozen`) still serves reads, after the new memtable and before all tables.
 * 3. When the isolate is short of memory, the memtable may be dropped at any await. Its next use reads the log again.
 */
import type { Clock } from "../../shared/kernel/time.ts";
import {
  entrySize,
  estimateHiddenBytes,
  sampleHiddenBytes,
  shrinkage,
} from "./compaction/garbage.ts";
import { type Levels, sizeOfLevel, tablesFor } from "./compaction/levels.ts";
import { PinnedTables } from "./compaction/pinned-tables.ts";
import { Corrupt, lostWriteLocation } from "./corruption.ts";
import { countRowsToMerge, LOG_ROWS_MAX, type LogRowSize } from "./rows/log-merge.ts";
import { type ExtendedRow, LOG_TAIL_BYTES } from "./rows/log-tail.ts";
import type { StoreRows } from "./rows/store-rows.ts";
import { entriesOfLogRow, type LogRow, sizeOfLogRow } from "./rows/wal-row.ts";
import type { SizeSettings } from "./size-settings.ts";
import type { TableReader } from "./storage/table-reader.ts";
import type { KeyRange } from "./table/byte-key.ts";
import { isLive, type KeyedEntry, Lost, type StoreEntry, withCopiedValue } from "./table/entry.ts";
import type { TableMeta } from "./table/table.ts";
import type { MemoryAccount } from "./write/isolate-memory.ts";
import { type LiveKeyLimit, Memtable } from "./write/memtable.ts";

/**
 * A memtable is flushed early if the table data that it shadows exceeds both this fraction of all table data and the
 * size of `HIDDEN_TABLES_MIN` tables.
 */
const HIDDEN_SHARE_MAX = 1 / 16;
const HIDDEN_TABLES_MIN = 2;
/**
 * A log that is larger than its memtable by this share of `logBytes` is left over from a busy period, and mostly holds
 * expired results. The first write after a wake flushes it, so that later wakes do not read it again.
 */
const LEFTOVER_LOG_SHARE = 1 / 8;

export interface FrozenMemtable {
  readonly memtable: Memtable;
  /** The last sequence number in this memtable. */
  readonly through: number;
  readonly logBytes: number;
}

export interface KeyLookup {
  readonly entry: StoreEntry | null;
  /** The value of `StoreState.generation` when the read began. */
  readonly generation: number;
  /** Set by a restore, whose `entry` takes the place of a damaged one. */
  readonly isDamaged?: boolean;
}

interface LoggedGroup {
  readonly entries: readonly KeyedEntry[];
  /** The previous entries of the written keys, for those keys that were looked up. */
  readonly replaced: ReadonlyMap<string, StoreEntry | null>;
}

export interface StoreStateDeps {
  readonly rows: StoreRows;
  readonly reader: TableReader;
  readonly account: MemoryAccount;
  readonly settings: SizeSettings;
  readonly clock: Clock;
}

export class StoreState {
  readonly reader: TableReader;
  readonly pins: PinnedTables = new PinnedTables();
  readonly #deps: StoreStateDeps;
  /** Null while the memtable is dropped. The fields below describe it even then. */
  #loaded: Memtable | null = null;
  #memtableBytes = 0;
  /** This memtable's log rows, oldest first, and their total size. */
  #logRows: LogRowSize[] = [];
  #logBytes = 0;
  #logTail: LogRow | null = null;
  /**
   * The table space that this memtable's tombstones and small values shadow. `guessed` covers all writes, but assumes
   * that each key has an average value in the tables, so it only decides when to take a sample. `seen` is exact for
   * non-batch writes since the last restart.
   */
  #hiddenBytes = { guessed: 0, seen: 0 };
  #isSampleDue = false;
  #hasLeftoverLog = false;
  #isFlushWanted = false;
  #frozen: FrozenMemtable | null = null;
  #levels: Levels;
  #tableBytes: number;
  #sequence = 0;
  #generation = 0;

  /** @throws Corrupt */
  constructor(deps: StoreStateDeps) {
    const { rows, reader, account, settings } = deps;
    this.#deps = deps;
    this.reader = reader;
    this.#levels = rows.levels();
    this.#tableBytes = totalBytes(this.#levels);
    this.#load();
    this.#hasLeftoverLog =
      this.#logBytes - this.#memtableBytes >= LEFTOVER_LOG_SHARE * settings.logBytes;
    account.unload = () => this.#unload();
  }

  get levels(): Levels {
    return this.#levels;
  }

  /** A counter that each flush increments. */
  get generation(): number {
    return this.#generation;
  }

  get sequence(): number {
    return this.#sequence;
  }

  get frozen(): FrozenMemtable | null {
    return this.#frozen;
  }

  get memtableBytes(): number {
    return this.#memtableBytes;
  }

  /** The size of the memtables, whose data is not in a table yet. */
  get unsortedBytes(): number {
    return this.#memtableBytes + (this.#frozen?.memtable.bytes ?? 0);
  }

  /** The size of the log's rows that are not in a table yet. */
  get logBytes(): number {
    return this.#logBytes + (this.#frozen?.logBytes ?? 0);
  }

  get tableBytes(): number {
    return this.#tableBytes;
  }

  /**
   * Whether the memtable should be flushed. Before the flush, compactions cannot remove the table data that the
   * memtable shadows.
   */
  get isFull(): boolean {
    const { memtableBytes, logBytes } = this.#deps.settings;
    return (
      this.#memtableBytes >= memtableBytes ||
      this.#logBytes >= logBytes ||
      (this.#logRows.length >= LOG_ROWS_MAX && this.#memtableBytes > 0) ||
      this.#hiddenBytes.seen >= this.#hiddenBytesMax ||
      this.#isFlushWanted
    );
  }

  /** Whether recent writes may shadow much table data, which `sampleHiddenBytes` finds out. */
  get isSampleDue(): boolean {
    return this.#isSampleDue;
  }

  /** Makes the memtable full if a sample of its keys confirms the guess. Must not overlap with a flush or compaction. */
  async sampleHiddenBytes(): Promise<void> {
    this.#isSampleDue = false;
    const entries = this.#memtable.entries().map(entrySize);
    const bytes = await sampleHiddenBytes(entries, { older: this.#levels, reader: this.reader });
    // Half is enough, because the next sample is a whole step away.
    if ((bytes ?? 0) >= this.#hiddenBytesMax / 2) this.#isFlushWanted = true;
  }

  /** Returns the newest entry of a key in the memtables, or undefined if the tables must be consulted. */
  inMemory(key: string): StoreEntry | undefined {
    return this.#memtable.get(key) ?? this.#frozen?.memtable.get(key);
  }

  /**
   * Finds the newest entry of a key.
   *
   * @throws Corrupt when that entry is damaged, because returning an older entry would be wrong
   */
  async lookUp(key: string): Promise<KeyLookup> {
    const generation = this.#generation;
    const entry =
      this.inMemory(key) ??
      (await this.pins.during(() => this.reader.find(tablesFor(this.#levels, key), key)));
    if (entry?.content instanceof Lost) throw new Corrupt(lostWriteLocation(entry.sequence));
    return { entry, generation };
  }

  /**
   * Brings the result of an earlier `lookUp` up to date, synchronously. Returns null if a flush has happened since, so
   * that the key must be looked up again.
   */
  revalidate(key: string, lookup: KeyLookup): { readonly entry: StoreEntry | null } | null {
    const recent = this.inMemory(key);
    const isStillDamaged = lookup.isDamaged && recent?.content instanceof Lost;
    if (recent !== undefined && !isStillDamaged) return { entry: recent };
    return lookup.generation === this.#generation ? lookup : null;
  }

  /**
   * Call this right before writing to the log, so that `apply` cannot fail. Returns the newest row if it may be
   * extended: it must be small, and not belong to the frozen memtable, whose rows the flush deletes.
   *
   * @throws Corrupt
   */
  prepareAppend(): LogRow | null {
    if (this.#loaded === null) this.#reload();
    return this.#logTail;
  }

  /** Merges log rows if there is no room for another, and returns the number of bytes that this wrote. */
  shortenLog(nowMs: number): number {
    const count = countRowsToMerge(this.#logRows);
    if (count === 0) return 0;
    const { rows } = this.#deps;
    const kept = this.#logRows.slice(0, -count);
    const previousSequence =
      kept.at(-1)?.lastSequence ?? this.#frozen?.through ?? rows.metadata.flushedSequence;
    const merged = rows.mergeLog({ previousSequence, lastSequence: this.#sequence }, nowMs);
    if (merged === null) return 0;
    this.#logRows = kept;
    this.#logBytes = kept.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    this.#addLogRow(merged);
    return sizeOfLogRow(merged);
  }

  /** Makes entries visible after their rows were appended to the log. */
  apply({ entries, replaced }: LoggedGroup, rows: readonly (LogRow | ExtendedRow)[]): void {
    if (entries.length === 0) return;
    const memtable = this.#memtable;
    // Counted in steps, because the guess survives a restart and the last sample does not.
    const guessedSteps = () => Math.floor(this.#hiddenBytes.guessed / this.#hiddenBytesMax);
    const stepsBefore = guessedSteps();
    for (const row of rows) this.#addLogRow(row);
    for (const entry of entries) {
      const olderBytes = replaced.get(entry.key)?.content?.value.length ?? 0;
      if (olderBytes > 0 && this.inMemory(entry.key) === undefined) {
        this.#hiddenBytes.seen += shrinkage(olderBytes, entrySize(entry));
      }
      this.#put(memtable, entry);
    }
    this.#deps.account.addUnsorted(memtable.bytes - this.#memtableBytes);
    this.#memtableBytes = memtable.bytes;
    this.#sequence = entries.at(-1)?.sequence ?? this.#sequence;
    this.#isSampleDue ||= guessedSteps() > stepsBefore;
    this.#isFlushWanted ||= this.#hasLeftoverLog;
  }

  /** Returns each memtable's entries in a range, newest memtable first. For `limit`, see `Memtable.list`. */
  recent(range: KeyRange, limit: LiveKeyLimit): readonly (readonly KeyedEntry[])[] {
    const newest = this.#memtable.list(range, limit);
    if (this.#frozen === null) return [newest];
    // Each deleted or expired key may hide an entry of the older memtable, which must therefore list that many more
    // entries.
    const deadKeys = newest.filter((entry) => !isLive(entry, limit.nowMs)).length;
    const liveMax = limit.liveMax + deadKeys;
    return [newest, this.#frozen.memtable.list(range, { ...limit, liveMax })];
  }

  /** Merges the memtables into a new one, which shares their values. */
  copyMemtables(): Memtable {
    const copy = new Memtable();
    const entries = [...(this.#frozen?.memtable.entries() ?? []), ...this.#memtable.entries()];
    for (const entry of entries) copy.put(entry.key, entry);
    return copy;
  }

  /**
   * Freezes and returns the memtable to flush, or null if it is empty. After a failed flush, returns the same memtable
   * again.
   */
  freeze(): FrozenMemtable | null {
    if (this.#frozen === null && this.#memtableBytes > 0) {
      const [memtable, logBytes] = [this.#memtable, this.#logBytes];
      this.#frozen = { memtable, through: this.#sequence, logBytes };
      this.#loaded = new Memtable();
      this.#memtableBytes = 0;
      this.#logRows = [];
      this.#logBytes = 0;
      this.#logTail = null;
      this.#hiddenBytes = { guessed: 0, seen: 0 };
      this.#isSampleDue = false;
      this.#hasLeftoverLog = false;
      this.#isFlushWanted = false;
    }
    return this.#frozen;
  }

  flushed(levels: Levels): void {
    this.#deps.account.addUnsorted(-(this.#frozen?.memtable.bytes ?? 0));
    this.#frozen = null;
    this.#setLevels(levels);
    this.#generation += 1;
  }

  compacted(levels: Levels, retired: readonly TableMeta[]): void {
    this.#setLevels(levels);
    this.pins.retire(retired);
  }

  #setLevels(levels: Levels): void {
    this.#levels = levels;
    this.#tableBytes = totalBytes(levels);
  }

  get #hiddenBytesMax(): number {
    const { tableBytes } = this.#deps.settings;
    return Math.max(HIDDEN_TABLES_MIN * tableBytes, HIDDEN_SHARE_MAX * this.#tableBytes);
  }

  /** @throws Corrupt */
  get #memtable(): Memtable {
    return this.#loaded ?? this.#reload();
  }

  #unload(): void {
    // During a flush, the log also holds the writes of the frozen memtable.
    if (this.#loaded === null || this.#memtableBytes === 0 || this.#frozen !== null) return;
    this.#loaded = null;
    this.#logTail = null;
    this.#deps.account.addUnsorted(-this.#memtableBytes);
  }

  #reload(): Memtable {
    const memtable = this.#load();
    // The stores in use do not all fit. Flushing them keeps them from dropping each other's memtables forever.
    this.#deps.account.reclaim(this.#deps.clock());
    return memtable;
  }

  #load(): Memtable {
    const { rows, account, clock } = this.#deps;
    let memtable: Memtable;
    try {
      memtable = this.#replayLog();
    } catch (error) {
      if (!(error instanceof Corrupt && rows.repairRowNumbers())) throw error;
      memtable = this.#replayLog();
    }
    this.#loaded = memtable;
    this.#memtableBytes = memtable.bytes;
    account.addUnsorted(memtable.bytes);
    account.makeRoom(clock());
    return memtable;
  }

  #replayLog(): Memtable {
    const { rows } = this.#deps;
    const memtable = new Memtable();
    let sequence = rows.metadata.flushedSequence;
    this.#logRows = [];
    this.#logBytes = 0;
    this.#hiddenBytes.guessed = 0;
    for (const row of rows.log()) {
      // Copied, because the entry is a view of the row: one entry would keep the whole row in memory.
      for (const entry of entriesOfLogRow(row, sequence))
        this.#put(memtable, withCopiedValue(entry));
      sequence = row.lastSequence;
      this.#addLogRow(row);
    }
    this.#sequence = sequence;
    return memtable;
  }

  #addLogRow(row: LogRow | ExtendedRow): void {
    if ("replaces" in row) this.#logBytes -= this.#logRows.pop()?.sizeBytes ?? 0;
    const sizeBytes = sizeOfLogRow(row);
    this.#logTail = sizeBytes < LOG_TAIL_BYTES ? row : null;
    this.#logRows.push({ lastSequence: row.lastSequence, sizeBytes });
    this.#logBytes += sizeBytes;
  }

  #put(memtable: Memtable, { key, sequence, content }: KeyedEntry): void {
    const bytesHiddenBy = (entry: StoreEntry) =>
      estimateHiddenBytes(this.#levels, entrySize({ ...entry, key }));
    const previous = memtable.get(key);
    if (previous === undefined || bytesHiddenBy(previous) === 0)
      this.#hiddenBytes.guessed += bytesHiddenBy({ sequence, content });
    memtable.put(key, { sequence, content });
  }
}

function totalBytes(levels: Levels): number {
  return levels.reduce((sum, level) => sum + sizeOfLevel(level), 0);
}
