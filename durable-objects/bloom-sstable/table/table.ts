/**
 * @module
 * The format of an SSTable: entries sorted by key, written once and never changed.
 *
 *     block (`block.ts`) ... | filter (`bloom-filter.ts`) and seal | index and seal
 *
 *     index    version | filter size uint32 | for each block: last key size varint | last key | block size varint
 *
 * The version is 4 if a value of the table expires, 3 if the table has lost entries, otherwise 1. The manifest says
 * where the index begins. Each part has its own checksum, so damage affects only the keys of one block, and a damaged
 * filter only makes reads slower.
 */
import { concatBytes } from "../../../shared/kernel/encoding/concat-bytes.ts";
import { lowerBound } from "../lower-bound.ts";
import { BlockWriter } from "./block.ts";
import { bloomFilter } from "./bloom-filter.ts";
import { ByteReader } from "./byte-reader.ts";
import { ByteWriter } from "./byte-writer.ts";
import { sealed } from "./checksum.ts";
import { canExpire, type Entry, Lost } from "./entry.ts";

const VERSION = 1;
const VERSION_WITH_LOST = 3;
const VERSION_WITH_EXPIRY = 4;

/** The description of a table in the manifest. */
export interface TableMeta {
  /** Random and never reused, because caches outside the object use it as a key. */
  readonly id: string;
  readonly sizeBytes: number;
  readonly indexAt: number;
  readonly entries: number;
  /** How many of the entries are deletions. */
  readonly deletions: number;
  readonly firstKey: string;
  readonly lastKey: string;
  /** The sequence of the newest entry. */
  readonly lastSequence: number;
  /** Missing if no value of the table expires. */
  readonly expiry?: TableExpiry;
}

export interface BlockHandle {
  readonly lastKey: string;
  readonly at: number;
  readonly sizeBytes: number;
}

export interface TableIndex {
  readonly blocks: readonly BlockHandle[];
  readonly filter: { readonly at: number; readonly sizeBytes: number };
}

export class TableWriter {
  readonly #blockBytes: number;
  readonly #parts: Uint8Array<ArrayBuffer>[] = [];
  readonly #index = new ByteWriter();
  readonly #keys: string[] = [];
  readonly #expiring: ExpiringValue[] = [];
  #block = new BlockWriter();
  #partsBytes = 0;
  #lastSequence = 0;
  #deletions = 0;
  #version = VERSION;

  /** @param blockBytes a block ends with the entry that reaches this size */
  constructor(blockBytes: number) {
    this.#blockBytes = blockBytes;
  }

  get sizeBytes(): number {
    return this.#partsBytes + this.#block.sizeBytes;
  }

  get isEmpty(): boolean {
    return this.#keys.length === 0;
  }

  /** Requires keys in ascending order, each once. */
  add(key: string, entry: Entry): void {
    const previousBytes = this.#block.sizeBytes;
    this.#block.add(key, entry);
    this.#keys.push(key);
    this.#lastSequence = Math.max(this.#lastSequence, entry.sequence);
    if (entry.content === null) this.#deletions += 1;
    if (entry.content instanceof Lost) this.#raiseVersion(VERSION_WITH_LOST);
    if (canExpire(entry)) this.#raiseVersion(VERSION_WITH_EXPIRY);
    const untilMs = entry.content?.untilMs;
    if (untilMs !== undefined) {
      this.#expiring.push({ untilMs, sizeBytes: this.#block.sizeBytes - previousBytes });
    }
    if (this.#block.sizeBytes >= this.#blockBytes) this.#endBlock(key);
  }

  /** Requires at least one entry. */
  finish(id: string): { readonly meta: TableMeta; readonly bytes: Uint8Array<ArrayBuffer> } {
    const [firstKey = "", lastKey = ""] = [this.#keys[0], this.#keys.at(-1)];
    if (this.#block.sizeBytes > 0) this.#endBlock(lastKey);
    const expiry = expiryOf(this.#expiring, this.#partsBytes);
    const filter = new ByteWriter();
    filter.bytes(bloomFilter(this.#keys));
    const sealedFilter = sealed(filter);
    this.#push(sealedFilter);
    const indexAt = this.#partsBytes;
    const index = new ByteWriter();
    index.byte(this.#version);
    index.uint32(sealedFilter.length);
    index.bytes(this.#index.written());
    this.#push(sealed(index));
    const meta = {
      id,
      sizeBytes: this.#partsBytes,
      indexAt,
      entries: this.#keys.length,
      deletions: this.#deletions,
      firstKey,
      lastKey,
      lastSequence: this.#lastSequence,
      ...(expiry === null ? {} : { expiry }),
    };
    return { meta, bytes: concatBytes(this.#parts) };
  }

  #raiseVersion(version: number): void {
    this.#version = Math.max(this.#version, version);
  }

  #endBlock(lastKey: string): void {
    const block = this.#block.finish();
    this.#index.varint(lastKey.length);
    this.#index.key(lastKey);
    this.#index.varint(block.length);
    this.#push(block);
    this.#block = new BlockWriter();
  }

  #push(part: Uint8Array<ArrayBuffer>): void {
    this.#parts.push(part);
    this.#partsBytes += part.length;
  }
}

/** Reads an unsealed index. Null when a later version wrote it. */
export function readIndex(index: Uint8Array<ArrayBuffer>, indexAt: number): TableIndex | null {
  const reader = new ByteReader(index);
  if (reader.byte() > VERSION_WITH_EXPIRY) return null;
  const filterBytes = reader.uint32();
  const blocks: BlockHandle[] = [];
  let at = 0;
  while (!reader.isAtEnd) {
    const lastKey = reader.key(reader.varint());
    const sizeBytes = reader.varint();
    blocks.push({ lastKey, at, sizeBytes });
    at += sizeBytes;
  }
  return { blocks, filter: { at: indexAt - filterBytes, sizeBytes: filterBytes } };
}

/** The number of the block that has the key, if any block has it. `blocks.length` when the key is after all blocks. */
export function blockOf({ blocks }: TableIndex, key: string): number {
  return lowerBound(blocks.length, (place) => (blocks[place]?.lastKey ?? "") < key);
}

/** When the values of a table expire. Compactions then free their space. */
interface TableExpiry {
  readonly firstMs: number;
  /** From this time on at least half of the table has expired. Null if that never happens. */
  readonly halfMs: number | null;
}

interface ExpiringValue {
  readonly untilMs: number;
  readonly sizeBytes: number;
}

/** Null when no value expires. */
function expiryOf(values: readonly ExpiringValue[], tableBytes: number): TableExpiry | null {
  const inOrder = values.toSorted((a, b) => a.untilMs - b.untilMs);
  const [first] = inOrder;
  if (first === undefined) return null;
  let expiredBytes = 0;
  const half = inOrder.find(({ sizeBytes }) => {
    expiredBytes += sizeBytes;
    return 2 * expiredBytes >= tableBytes;
  });
  return { firstMs: first.untilMs, halfMs: half?.untilMs ?? null };
}
