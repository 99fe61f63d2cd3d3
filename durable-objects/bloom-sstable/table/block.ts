/**
 * @module
 * The format of a block: entries in the order of their keys. Each entry omits the prefix that its key shares with the
 * previous key. Every sixteenth entry is a restart point, which has its whole key, so that a search can begin there
 * (LevelDB, "table_format").
 *
 *     entry    common varint | rest varint | rest of the key | entry (`entry.ts`)
 *     block    entry ... | place of each restart uint32 ... | restarts uint32 | seal (`checksum.ts`)
 */
import { ByteReader } from "./byte-reader.ts";
import { ByteWriter } from "./byte-writer.ts";
import { sealed } from "./checksum.ts";
import { type Entry, type KeyedEntry, readEntry, writeEntry } from "./entry.ts";

const RESTART_EVERY = 16;
const UINT32_BYTES = 4;

export class BlockWriter {
  readonly #writer = new ByteWriter(16_384);
  readonly #restarts: number[] = [];
  #entries = 0;
  #lastKey = "";

  get sizeBytes(): number {
    return this.#writer.sizeBytes;
  }

  /** Requires keys in ascending order, each once. */
  add(key: string, entry: Entry): void {
    const isRestart = this.#entries % RESTART_EVERY === 0;
    if (isRestart) this.#restarts.push(this.#writer.sizeBytes);
    const common = isRestart ? 0 : commonOf(this.#lastKey, key);
    this.#writer.varint(common);
    this.#writer.varint(key.length - common);
    this.#writer.key(key, common);
    writeEntry(this.#writer, entry);
    this.#lastKey = key;
    this.#entries += 1;
  }

  finish(): Uint8Array<ArrayBuffer> {
    for (const at of this.#restarts) this.#writer.uint32(at);
    this.#writer.uint32(this.#restarts.length);
    return sealed(this.#writer);
  }
}

function commonOf(a: string, b: string): number {
  const most = Math.min(a.length, b.length);
  let common = 0;
  while (common < most && a.charCodeAt(common) === b.charCodeAt(common)) common += 1;
  return common;
}

/** Finds a key in an unsealed block. Null when it is not there. */
export function findInBlock(block: Uint8Array<ArrayBuffer>, wanted: string): Entry | null {
  const { restarts, entriesEnd } = layoutOf(block);
  const restartAt = (place: number) =>
    new ByteReader(block, entriesEnd + place * UINT32_BYTES).uint32();
  let [low, high] = [0, restarts - 1];
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (keyAt(block, restartAt(middle), "").key <= wanted) low = middle;
    else high = middle - 1;
  }
  let key = "";
  for (let at = restartAt(low); at < entriesEnd; ) {
    const found = keyAt(block, at, key);
    key = found.key;
    if (key > wanted) return null;
    const reader = new ByteReader(block, found.at);
    const entry = readEntry(reader);
    if (key === wanted) return entry;
    at = reader.at;
  }
  return null;
}

/** Reads all entries of an unsealed block, in order. */
export function entriesOfBlock(block: Uint8Array<ArrayBuffer>): readonly KeyedEntry[] {
  const { entriesEnd } = layoutOf(block);
  const entries: KeyedEntry[] = [];
  let key = "";
  for (let at = 0; at < entriesEnd; ) {
    const found = keyAt(block, at, key);
    key = found.key;
    const reader = new ByteReader(block, found.at);
    const { sequence, content } = readEntry(reader);
    entries.push({ key, sequence, content });
    at = reader.at;
  }
  return entries;
}

function layoutOf(block: Uint8Array<ArrayBuffer>) {
  const countAt = block.length - UINT32_BYTES;
  const restarts = new ByteReader(block, countAt).uint32();
  return { restarts, entriesEnd: countAt - restarts * UINT32_BYTES };
}

/** Reads the key of the entry at `from`. `at` is where the rest of the entry begins. */
function keyAt(block: Uint8Array<ArrayBuffer>, from: number, before: string) {
  const reader = new ByteReader(block, from);
  const common = reader.varint();
  const key = before.slice(0, common) + reader.key(reader.varint());
  return { key, at: reader.at };
}
