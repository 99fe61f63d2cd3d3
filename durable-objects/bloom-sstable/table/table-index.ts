import { lowerBound } from "../lower-bound.ts";
import type { ByteReader } from "./byte-reader.ts";

/**
 * Where the blocks of a table are, and the last key of each. It has no object per block, which would take several times the
 * memory: a read is only fast while the indexes of all tables fit in the cache.
 */
export class TableIndex {
  readonly blockCount: number;
  readonly filter: { readonly at: number; readonly sizeBytes: number };
  /** The last keys, joined. */
  readonly #keys: string;
  /** Where each key and each block begins. Both have one more element, for the end. */
  readonly #keyOffsets: Uint32Array;
  readonly #blockOffsets: Uint32Array;

  /** @param blocks positioned at the description of the first block (`table.ts`) */
  constructor(blocks: ByteReader, filter: TableIndex["filter"]) {
    const keys: string[] = [];
    const [keyOffsets, blockOffsets] = [[0], [0]];
    for (let [keyAt, blockAt] = [0, 0]; !blocks.isAtEnd; ) {
      const key = blocks.key(blocks.varint());
      keyAt += key.length;
      blockAt += blocks.varint();
      keys.push(key);
      keyOffsets.push(keyAt);
      blockOffsets.push(blockAt);
    }
    this.blockCount = keys.length;
    this.filter = filter;
    this.#keys = keys.join("");
    this.#keyOffsets = new Uint32Array(keyOffsets);
    this.#blockOffsets = new Uint32Array(blockOffsets);
  }

  get memoryBytes(): number {
    return this.#keys.length + this.#keyOffsets.byteLength + this.#blockOffsets.byteLength;
  }

  /** Where a block begins, which is where the previous one ends. */
  offset(block: number): number {
    return this.#blockOffsets[block] ?? 0;
  }

  lastKey(block: number): string {
    return this.#keys.slice(this.#keyOffsets[block], this.#keyOffsets[block + 1]);
  }

  /** The only block that can have the key. `blockCount` when the key is after all blocks. */
  blockFor(key: string): number {
    return lowerBound(this.blockCount, (block) => this.lastKey(block) < key);
  }
}
