import { lowerBound } from "../lower-bound.ts";
import type { ByteReader } from "./byte-reader.ts";

/**
 * The offset and last key of each block in a table. It uses flat arrays, because an object per block would take several
 * times the memory, and reads are fast only while the indexes of all tables fit in the cache.
 */
export class TableIndex {
  readonly blockCount: number;
  readonly filter: { readonly at: number; readonly sizeBytes: number };
  /** The last keys of all blocks, concatenated. */
  readonly #keys: string;
  /** The start offset of each key and of each block. Both arrays have an extra element for the end. */
  readonly #keyOffsets: Uint32Array;
  readonly #blockOffsets: Uint32Array;

  /** @param blocks positioned at the description of the first block (`table.ts`) */
  constructor(blocks: ByteReader, filter: TableIndex["filter"]) {
    const keys: string[] = [];
    const [keyOffsets, blockOffsets] = [[0], [0]];
    for (let [keyAt, blockAt] = [0, 0]; !blocks.isAtEnd;) {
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

  /** Returns a block's start offset, which is also the end of the previous block. */
  offset(block: number): number {
    return this.#blockOffsets[block] ?? 0;
  }

  lastKey(block: number): string {
    return this.#keys.slice(this.#keyOffsets[block], this.#keyOffsets[block + 1]);
  }

  /** Returns the only block that can contain the key, or `blockCount` if the key sorts after all blocks. */
  blockFor(key: string): number {
    return lowerBound(this.blockCount, (block) => this.lastKey(block) < key);
  }
}
