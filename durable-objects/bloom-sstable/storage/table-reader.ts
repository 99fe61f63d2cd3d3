/**
 * @module
 * Reads tables through a cache: indexes, bloom filters and blocks.
 *
 * Every method throws `Corrupt` when the data that it needs is damaged. A damaged filter only makes reads slower.
 */
import { Corrupt, type Fault } from "../corruption.ts";
import { lowerBound } from "../lower-bound.ts";
import { findInBlock } from "../table/block.ts";
import { mayContain } from "../table/bloom-filter.ts";
import { stripValidChecksum } from "../table/checksum.ts";
import type { StoreEntry } from "../table/entry.ts";
import { readIndex, type TableMeta } from "../table/table.ts";
import type { TableIndex } from "../table/table-index.ts";
import type { MemoryAccount } from "../write/isolate-memory.ts";
import { ByteCache, type CacheCounts } from "./byte-cache.ts";
import type { TableStorage } from "./table-storage.ts";

const BLOCKS_BYTES_MAX = 16 * 1_024 * 1_024;
const INDEXES_BYTES_MAX = 8 * 1_024 * 1_024;
/** Estimated memory overhead of a cached index and filter, in addition to their bytes. */
const INDEX_OVERHEAD_BYTES = 1_000;

const TABLE_MISSING =
  "the table is missing; if it is in R2, restore the SSTABLES binding to its bucket instead of dropping the damage";
const TABLE_TOO_NEW = "a later version of the software wrote this table";

/** A table's index and bloom filter, which are read before any of its blocks. */
interface IndexAndFilter {
  readonly index: TableIndex;
  /** Null when the filter is damaged. */
  readonly filter: Uint8Array<ArrayBuffer> | null;
}

export interface FilterCounts {
  readonly probes: number;
  readonly negatives: number;
  readonly falsePositives: number;
}

export class TableReader {
  readonly #storage: TableStorage;
  readonly #blocks: ByteCache<Uint8Array<ArrayBuffer>>;
  readonly #indexes: ByteCache<IndexAndFilter>;
  #filterCounts = { probes: 0, negatives: 0, falsePositives: 0 };
  #blocksRead = 0;
  #finds = 0;

  constructor(storage: TableStorage, account: MemoryAccount) {
    this.#storage = storage;
    this.#blocks = new ByteCache(account, BLOCKS_BYTES_MAX);
    this.#indexes = new ByteCache(account, INDEXES_BYTES_MAX);
  }

  get counts(): {
    readonly filter: FilterCounts;
    readonly blocks: CacheCounts;
    /** Blocks that `find` has read, from storage or from a cache. */
    readonly blocksRead: number;
    /** The number of `find` calls that had to consult a table. */
    readonly finds: number;
  } {
    return {
      filter: this.#filterCounts,
      blocks: this.#blocks.counts,
      blocksRead: this.#blocksRead,
      finds: this.#finds,
    };
  }

  /**
   * Finds the newest entry of a key, or returns null if no table has the key.
   *
   * @param tables ordered from newest to oldest
   */
  async find(tables: Iterable<TableMeta>, key: string): Promise<StoreEntry | null> {
    let consulted = 0;
    for (const table of tables) {
      if (consulted === 0) this.#finds += 1;
      consulted += 1;
      // Avoids an `await` on a cache hit, because it would cost more than the filter check that rules out most tables.
      const { index, filter } =
        this.#indexes.get(table.id) ?? (await this.#readIndexAndFilter(table));
      if (filter !== null && !this.#probe(filter, key)) continue;
      const position = index.blockFor(key);
      if (position === index.blockCount) continue;
      const entry = findInBlock(await this.#block(table, index, position), key);
      if (entry !== null) return entry;
      if (filter !== null) this.#filterCounts.falsePositives += 1;
    }
    return null;
  }

  #probe(filter: Uint8Array, key: string): boolean {
    const isPossible = mayContain(filter, key);
    this.#filterCounts.probes += 1;
    if (!isPossible) this.#filterCounts.negatives += 1;
    return isPossible;
  }

  /** Whether the table may have the key, according to its filter. Not counted in the statistics. */
  async mayContain(table: TableMeta, key: string): Promise<boolean> {
    const { filter } = this.#indexes.get(table.id) ?? (await this.#readIndexAndFilter(table));
    return filter === null || mayContain(filter, key);
  }

  /** Whether a table's index can be read from storage, and also the block at `position` unless that is null. */
  async isReadable(table: TableMeta, position: number | null): Promise<boolean> {
    try {
      const { index } = await this.verified(table);
      if (position === null) return true;
      return !((await this.span(table, index, position, 1))[0] instanceof Corrupt);
    } catch (error) {
      if (error instanceof Corrupt) return false;
      throw error;
    }
  }

  /** Checks the block that has this key in storage, whatever the caches hold. */
  async verifyBlock(table: TableMeta, key: string): Promise<void> {
    const index = await this.index(table);
    const [block] = await this.span(table, index, index.blockFor(key), 1);
    if (block instanceof Corrupt) throw block;
  }

  async index(table: TableMeta): Promise<TableIndex> {
    return (this.#indexes.get(table.id) ?? (await this.#readIndexAndFilter(table))).index;
  }

  /**
   * Reads all blocks that start within `bytesMax` bytes of the start of block `first`. Bypasses the cache, so as not to
   * evict more frequently used blocks. A damaged block is returned as an error rather than thrown, because the caller
   * may stop before reaching it.
   */
  async span(
    table: TableMeta,
    index: TableIndex,
    first: number,
    bytesMax: number,
  ): Promise<readonly (Uint8Array<ArrayBuffer> | Corrupt)[]> {
    const from = index.offset(first);
    const end = lowerBound(
      index.blockCount,
      (position) => index.offset(position) < from + bytesMax,
    );
    const bytes = await this.#storage.read(table.id, from, index.offset(end) - from, true);
    const blocks = [];
    for (let position = first; position < end; position += 1) {
      const block = bytes.subarray(
        index.offset(position) - from,
        index.offset(position + 1) - from,
      );
      blocks.push(
        stripValidChecksum(block) ?? damagedTableError(table, position, "the block is damaged"),
      );
    }
    return blocks;
  }

  /** Reads one block through the cache. */
  async #block(
    table: TableMeta,
    index: TableIndex,
    position: number,
  ): Promise<Uint8Array<ArrayBuffer>> {
    const name = `${table.id} ${position}`;
    this.#blocksRead += 1;
    const cached = this.#blocks.get(name);
    if (cached !== undefined) return cached;
    const at = index.offset(position);
    const block = stripValidChecksum(
      await this.#storage.read(table.id, at, index.offset(position + 1) - at),
    );
    if (block === null) throw damagedTableError(table, position, "the block is damaged");
    this.#blocks.set(name, block, block.length);
    return block;
  }

  /** Reads the index and the filter again from storage. `hasFilter` is false when the filter is damaged. */
  async verified(
    table: TableMeta,
  ): Promise<{ readonly index: TableIndex; readonly hasFilter: boolean }> {
    this.forget(table);
    const { index, filter } = await this.#readIndexAndFilter(table, true);
    return { index, hasFilter: filter !== null };
  }

  /** Removes a table's index and filter from the cache. Its blocks are evicted eventually by the LRU policy. */
  forget(table: TableMeta): void {
    this.#indexes.delete(table.id);
  }

  async #readIndexAndFilter(table: TableMeta, bypassCache = false): Promise<IndexAndFilter> {
    const { id, indexAt, sizeBytes } = table;
    const stored = await this.#storage.read(id, indexAt, sizeBytes - indexAt, bypassCache);
    if (stored.length === 0) throw damagedTableError(table, null, TABLE_MISSING, "missing");
    const bytes = stripValidChecksum(stored);
    if (bytes === null) throw damagedTableError(table, null, "the index is damaged");
    const index = readIndex(bytes, indexAt);
    if (index === null) throw damagedTableError(table, null, TABLE_TOO_NEW, "later_version");
    const { at, sizeBytes: filterBytes } = index.filter;
    const filter = stripValidChecksum(await this.#storage.read(id, at, filterBytes, bypassCache));
    const loaded = { index, filter };
    const memoryBytes = INDEX_OVERHEAD_BYTES + filterBytes + index.memoryBytes;
    this.#indexes.set(id, loaded, memoryBytes);
    return loaded;
  }
}

function damagedTableError(
  { id }: TableMeta,
  block: number | null,
  detail: string,
  fault?: Fault,
): Corrupt {
  return new Corrupt({ table: id, block, detail }, fault);
}
