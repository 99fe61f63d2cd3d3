/**
 * @module
 * Iterates over the entries of tables in ascending or descending key order, reading a few blocks at a time.
 */
import { Corrupt } from "../corruption.ts";
import { lowerBound } from "../lower-bound.ts";
import type { TableReader } from "../storage/table-reader.ts";
import { entriesOfBlock } from "../table/block.ts";
import type { KeyRange } from "../table/byte-key.ts";
import { type KeyedEntry, Lost } from "../table/entry.ts";
import type { TableMeta } from "../table/table.ts";
import type { TableIndex } from "../table/table-index.ts";
import { findTableIndex } from "./levels.ts";
import type { Run } from "./merge.ts";

/**
 * Bounds of the read-ahead size. It starts small, because often only the start of a run is read, and quadruples with
 * each read.
 */
const READ_AHEAD_BYTES_MIN = 4_096;
const READ_AHEAD_BYTES_MAX = 256 * 1_024;

/**
 * Creates a run from tables whose key ranges do not overlap. Each chunk is one block. The run starts at the start of
 * `range`, but the caller must stop at its end.
 *
 * @param options with `skipsDamage`, damaged blocks are skipped and a lost entry is replaced by its previous value.
 * Otherwise a damaged block throws `Corrupt`.
 */
export function tableIterator(
  reader: TableReader,
  tables: readonly TableMeta[],
  range: KeyRange,
  { skipsDamage = false }: { readonly skipsDamage?: boolean } = {},
): Run {
  const loadIndex = async (table: TableMeta): Promise<TableIndex | null> => {
    try {
      return await reader.index(table);
    } catch (error) {
      if (skipsDamage && error instanceof Corrupt) return null;
      throw error;
    }
  };
  const step = range.isReversed ? -1 : 1;
  let at = firstTable(tables, range);
  let position: number | null = null;
  let readAheadBytes = READ_AHEAD_BYTES_MIN;
  let blocks: (Uint8Array<ArrayBuffer> | Corrupt)[] = [];
  /** Loads the next blocks. Returns false at the end. */
  const load = async (): Promise<boolean> => {
    for (let table = tables[at]; table !== undefined; table = tables[at]) {
      const index = await loadIndex(table);
      const next = position ?? (index === null ? 0 : firstBlock(index, range));
      if (index !== null && next >= 0 && next < index.blockCount) {
        const { first, sizeBytes } = spanAt(index, next, readAheadBytes, range);
        blocks = [...(await reader.span(table, index, first, sizeBytes))];
        if (range.isReversed) blocks.reverse();
        position = next + step * blocks.length;
        readAheadBytes = Math.min(4 * readAheadBytes, READ_AHEAD_BYTES_MAX);
        return true;
      }
      at += step;
      position = null;
    }
    return false;
  };
  return {
    async next() {
      while (blocks.length > 0 || (await load())) {
        const block = blocks.shift();
        if (block instanceof Corrupt && !skipsDamage) throw block;
        if (block === undefined || block instanceof Corrupt) continue;
        const entries = entriesFrom(block, range);
        return skipsDamage ? entries.flatMap(withoutDamage) : entries;
      }
      return null;
    },
  };
}

function firstTable(tables: readonly TableMeta[], { from, end, isReversed }: KeyRange): number {
  if (!isReversed) return findTableIndex(tables, from);
  const endIndex =
    end === null
      ? tables.length
      : lowerBound(tables.length, (position) => (tables[position]?.firstKey ?? "") < end);
  return endIndex - 1;
}

function firstBlock(index: TableIndex, { from, end, isReversed }: KeyRange): number {
  if (!isReversed) return index.blockFor(from);
  const last = index.blockCount - 1;
  return end === null ? last : Math.min(index.blockFor(end), last);
}

/** Returns the span of blocks to read at once: the block at `position`, and the following blocks in iteration order. */
function spanAt(
  index: TableIndex,
  position: number,
  readAheadBytes: number,
  { isReversed }: KeyRange,
): { readonly first: number; readonly sizeBytes: number } {
  if (!isReversed) return { first: position, sizeBytes: readAheadBytes };
  const at = index.offset(position);
  const first = lowerBound(position, (block) => index.offset(block) <= at - readAheadBytes);
  return { first, sizeBytes: at - index.offset(first) + 1 };
}

function entriesFrom(
  block: Uint8Array<ArrayBuffer>,
  { from, end, isReversed }: KeyRange,
): readonly KeyedEntry[] {
  const entries = entriesOfBlock(block);
  if (!isReversed) return entries.filter(({ key }) => key >= from);
  return entries.filter(({ key }) => end === null || key < end).reverse();
}

/** Replaces a lost entry with the previous entry of its key, if that is known. */
function withoutDamage(entry: KeyedEntry): readonly KeyedEntry[] {
  const { key, content } = entry;
  if (!(content instanceof Lost)) return [entry];
  return content.before === null ? [] : [{ key, ...content.before }];
}
