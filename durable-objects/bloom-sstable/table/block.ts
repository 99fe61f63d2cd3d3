/**
 * @module
 * The format of a block: entries sorted by key. Each entry omits the prefix that its key shares with the previous key.
 * Every sixteenth entry is a restart point, which has its whole key, so that a search can begin there (LevelDB,
 * "table_format").
 *
 *     entry    common varint | rest varint | rest of the key | entry (`entry.ts`)
 *     block    entry ... | offset of each restart uint32 ... | restarts uint32 | seal (`checksum.ts`)
 */
import { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";
import { appendChecksum } from "./checksum.ts";
import { type KeyedEntry, readEntry, type StoreEntry, writeEntry } from "./entry.ts";

const RESTART_INTERVAL = 16;
const UINT32_BYTES = 4;

/** Appends one block to the bytes of a table. */
export class BlockWriter {
  readonly #writer: ByteWriter;
  readonly #startOffset: number;
  readonly #restarts: number[] = [];
  #entries = 0;
  #lastKey = "";

  constructor(writer: ByteWriter) {
    this.#writer = writer;
    this.#startOffset = writer.sizeBytes;
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes - this.#startOffset;
  }

  /** Keys must be added in strictly ascending order. */
  add(key: string, entry: StoreEntry): void {
    const isRestart = this.#entries % RESTART_INTERVAL === 0;
    if (isRestart) this.#restarts.push(this.sizeBytes);
    const sharedLength = isRestart ? 0 : commonPrefixLength(this.#lastKey, key);
    this.#writer.varint(sharedLength);
    this.#writer.varint(key.length - sharedLength);
    this.#writer.key(key, sharedLength);
    writeEntry(this.#writer, entry);
    this.#lastKey = key;
    this.#entries += 1;
  }

  finish(): void {
    for (const at of this.#restarts) this.#writer.uint32(at);
    this.#writer.uint32(this.#restarts.length);
    appendChecksum(this.#writer, this.#startOffset);
  }
}

function commonPrefixLength(a: string, b: string): number {
  const max = Math.min(a.length, b.length);
  let sharedLength = 0;
  while (sharedLength < max && a.charCodeAt(sharedLength) === b.charCodeAt(sharedLength))
    sharedLength += 1;
  return sharedLength;
}

/** Finds a key in a block whose checksum has been verified and stripped. Returns null if the key is absent. */
export function findInBlock(block: Uint8Array<ArrayBuffer>, target: string): StoreEntry | null {
  const { restarts, entriesEnd } = readLayout(block);
  const restartAt = (index: number) =>
    new ByteReader(block, entriesEnd + index * UINT32_BYTES).uint32();
  let [low, high] = [0, restarts - 1];
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (readKey(new ByteReader(block, restartAt(middle)), "") <= target) low = middle;
    else high = middle - 1;
  }
  let key = "";
  for (const reader = new ByteReader(block, restartAt(low)); reader.at < entriesEnd;) {
    key = readKey(reader, key);
    if (key > target) return null;
    const entry = readEntry(reader);
    if (key === target) return entry;
  }
  return null;
}

/** Reads all entries of a block whose checksum has been verified and stripped, in order. */
export function entriesOfBlock(block: Uint8Array<ArrayBuffer>): readonly KeyedEntry[] {
  const { entriesEnd } = readLayout(block);
  const entries: KeyedEntry[] = [];
  let key = "";
  for (const reader = new ByteReader(block); reader.at < entriesEnd;) {
    key = readKey(reader, key);
    const { sequence, content } = readEntry(reader);
    entries.push({ key, sequence, content });
  }
  return entries;
}

function readLayout(block: Uint8Array<ArrayBuffer>) {
  const countAt = block.length - UINT32_BYTES;
  const restarts = new ByteReader(block, countAt).uint32();
  return { restarts, entriesEnd: countAt - restarts * UINT32_BYTES };
}

function readKey(reader: ByteReader, previous: string): string {
  const sharedLength = reader.varint();
  return previous.slice(0, sharedLength) + reader.key(reader.varint());
}
