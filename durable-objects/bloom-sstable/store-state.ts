/**
 * @module
 * The state of a store in memory: the memtables, the levels, and how both are rebuilt after a restart.
 *
 * 1. A write is in the memtable only if its row is in the log. Everything that a reader sees therefore survives a
 *    crash.
 * 2. A memtable that is being flushed (`frozen`) still serves reads, after the new memtable and before all tables.
 */
import { entrySize, estimateHiddenBytes, shrinkage } from "./compaction/garbage.ts";
import { type Levels, sizeOfLevel, tablesFor } from "./compaction/levels.ts";
import { PinnedTables } from "./compaction/pinned-tables.ts";
import { Corrupt, lostWriteLocation } from "./corruption.ts";
import type { StoreRows } from "./rows/store-rows.ts";
import { entriesOfLogRow, sizeOfLogRow } from "./rows/wal-row.ts";
import type { SizeSettings } from "./size-settings.ts";
import type { TableReader } from "./storage/table-reader.ts";
import type { KeyRange } from "./table/byte-key.ts";
import { isLive, type KeyedEntry, Lost, type StoreEntry, withCopiedValue } from "./table/entry.ts";
import type { TableMeta } from "./table/table.ts";
import type { MemoryAccount } from "./write/isolate-memory.ts";
import { type LiveKeyLimit, Memtable } from "./write/memtable.ts";

/**
 * A memtable is flushed early if the table data that it shadows may exceed both this fraction of all table data and the
 * size of `HIDDEN_TABLES_MIN` tables.
 */
const HIDDEN_SHARE_MAX = 1 / 16;
const HIDDEN_TABLES_MIN = 2;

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
}

interface LoggedGroup {
  readonly entries: readonly KeyedEntry[];
  /** The previous entries of the written keys, for those keys that were looked up. */
  readonly replaced: ReadonlyMap<string, StoreEntry | null>;
}

export class StoreState {
  readonly reader: TableReader;
  readonly pins: PinnedTables = new PinnedTables();
  readonly #account: MemoryAccount;
  #memtable = new Memtable();
  /** The size of this memtable's log rows, including writes that have since been overwritten. */
  #logBytes = 0;
  /**
   * Estimates of the table space that this memtable's tombstones and small values shadow. `guessed` covers all writes,
   * but is too low for tables with few large values. `seen` is exact, but covers only non-batch writes since the last
   * restart.
   */
  #hiddenBytes = { guessed: 0, seen: 0 };
  #frozen: FrozenMemtable | null = null;
  #levels: Levels;
  #tableBytes: number;
  #sequence: number;
  #generation = 0;

  /** @throws Corrupt */
  constructor(rows: StoreRows, reader: TableReader, account: MemoryAccount) {
    this.reader = reader;
    this.#account = account;
    this.#levels = rows.levels();
    this.#tableBytes = totalBytes(this.#levels);
    this.#sequence = rows.metadata.flushedSequence;
    for (const row of rows.log()) {
      // Copied, because the entry is a view of the row: one entry would keep the whole row in memory.
      for (const entry of entriesOfLogRow(row, this.#sequence)) this.#put(withCopiedValue(entry));
      this.#sequence = row.lastSequence;
      this.#logBytes += sizeOfLogRow(row);
    }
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
    return this.#memtable.bytes;
  }

  /** The size of the memtables, whose data is not in a table yet. */
  get unsortedBytes(): number {
    return this.#memtable.bytes + (this.#frozen?.memtable.bytes ?? 0);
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
  isFull({ memtableBytes, logBytes, tableBytes }: SizeSettings): boolean {
    const hiddenBytesMax = Math.max(
      HIDDEN_TABLES_MIN * tableBytes,
      HIDDEN_SHARE_MAX * this.#tableBytes,
    );
    return (
      this.#memtable.bytes >= memtableBytes ||
      this.#logBytes >= logBytes ||
      Math.max(this.#hiddenBytes.guessed, this.#hiddenBytes.seen) >= hiddenBytesMax
    );
  }

  get isFlushed(): boolean {
    return this.#memtable.isEmpty && this.#frozen === null;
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
    if (recent !== undefined) return { entry: recent };
    return lookup.generation === this.#generation ? lookup : null;
  }

  /** Makes entries visible after they were appended to the log. */
  apply({ entries, replaced }: LoggedGroup, loggedBytes: number): void {
    this.#logBytes += loggedBytes;
    for (const entry of entries) {
      const olderBytes = replaced.get(entry.key)?.content?.value.length ?? 0;
      if (olderBytes > 0 && this.inMemory(entry.key) === undefined) {
        this.#hiddenBytes.seen += shrinkage(olderBytes, entrySize(entry));
      }
      this.#put(entry);
    }
    this.#sequence = entries.at(-1)?.sequence ?? this.#sequence;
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

  /**
   * Freezes and returns the memtable to flush, or null if it is empty. After a failed flush, returns the same memtable
   * again.
   */
  freeze(): FrozenMemtable | null {
    if (this.#frozen === null && !this.#memtable.isEmpty) {
      const [memtable, logBytes] = [this.#memtable, this.#logBytes];
      this.#frozen = { memtable, through: this.#sequence, logBytes };
      this.#memtable = new Memtable();
      this.#logBytes = 0;
      this.#hiddenBytes = { guessed: 0, seen: 0 };
    }
    return this.#frozen;
  }

  flushed(levels: Levels): void {
    this.#account.addUnsorted(-(this.#frozen?.memtable.bytes ?? 0));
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

  #put({ key, sequence, content }: KeyedEntry): void {
    const bytesHiddenBy = (entry: StoreEntry) =>
      estimateHiddenBytes(this.#levels, entrySize({ ...entry, key }));
    const previous = this.#memtable.get(key);
    if (previous === undefined || bytesHiddenBy(previous) === 0)
      this.#hiddenBytes.guessed += bytesHiddenBy({ sequence, content });
    const before = this.#memtable.bytes;
    this.#memtable.put(key, { sequence, content });
    this.#account.addUnsorted(this.#memtable.bytes - before);
  }
}

function totalBytes(levels: Levels): number {
  return levels.reduce((sum, level) => sum + sizeOfLevel(level), 0);
}
