import { merge, type Run, runOf } from "./compaction/merge.ts";
import { tableIterator } from "./compaction/table-iterator.ts";
import { Corrupt, lostInLog } from "./corruption.ts";
import type { Expiry } from "./expiry.ts";
import type { KeyRange } from "./key-range.ts";
import type { Shape } from "./size-settings.ts";
import type { StoreState } from "./store-state.ts";
import { byteKey } from "./table/byte-key.ts";
import { type KeyedEntry, Lost, ownEntry, withoutValue } from "./table/entry.ts";
import type { Account } from "./write/isolate-memory.ts";

/** The size of an entry in a reply, without its key, type and value. */
const ENTRY_OVERHEAD_BYTES = 100;
/** A page ends after reading this many bytes of values that it leaves out, because they are garbage or not wanted. */
const LEFT_OUT_BYTES_MAX = 8 * 1_024 * 1_024;
/** A page that has read this many bytes of deleted, expired and replaced values has them collected. */
const GARBAGE_BYTES_MAX = LEFT_OUT_BYTES_MAX / 2;
/** The maximum size of a page while memory is scarce. */
const SHORT_PAGE_BYTES = 256 * 1_024;

export interface Range extends KeyRange {
  readonly entriesMax: number;
  /** The maximum size of the entries together. The first entry always comes. */
  readonly bytesMax: number;
  /** Without them, each entry has an empty value. Default: true. */
  readonly hasValues?: boolean;
}

export interface Page {
  /** Only keys that exist. */
  readonly entries: readonly KeyedEntry[];
  /** The next page begins after this key; null when the range has no more keys. */
  readonly after: string | null;
}

/** `key` is a byte string, so each of its characters is one byte of the reply, or several if JSON escapes it. */
const sizeInJson = (key: string, type: string) => JSON.stringify([key, byteKey(type)]).length;

export interface ScanParts {
  readonly account: Pick<Account, "add" | "pressure">;
  readonly expiry: Expiry;
  readonly shape: Pick<Shape, "goneMax">;
  /** Called when a page has skipped much garbage in this range. */
  readonly onGone: (range: KeyRange) => void;
}

/**
 * Lists the keys of a range in order, as they were at one instant. Where memory is scarce the page is shorter, because many
 * pages may be read at once.
 *
 * @throws Corrupt
 */
export async function scan(state: StoreState, range: Range, parts: ScanParts): Promise<Page> {
  const nowMs = parts.expiry.nowMs();
  const page = new OpenPage(range, { ...parts, nowMs });
  const read = async () => {
    const { levels, reader } = state;
    const [flushed = [], ...deeper] = levels;
    const runs = [...flushed.map((table) => [table]), ...deeper];
    const recent = state.recent(range, { liveMax: range.entriesMax + 1, nowMs });
    const all = [
      ...recent.map(runOf),
      ...runs.map((tables) => page.metered(tableIterator(reader, tables, range))),
    ];
    await merge(all, (entry) => page.take(entry), range);
  };
  try {
    await state.pins.during(read);
  } finally {
    parts.account.add(-page.heldBytes);
  }
  const { entries, after } = page;
  if (page.hasSkippedMuch) {
    const { from, end, isReversed } = range;
    if (after === null) parts.onGone({ from, end });
    else parts.onGone(isReversed ? { from: after, end } : { from, end: `${after}\0` });
  }
  return { entries, after };
}

/** A page to which entries are added until it is full. */
class OpenPage {
  readonly entries: KeyedEntry[] = [];
  readonly #range: Range;
  readonly #parts: ScanParts & { readonly nowMs: number };
  #heldBytes = 0;
  #bytes = 0;
  #gone = 0;
  /** The sizes of values: all in the blocks that the merge has finished, those of existing keys, and the unwanted among those. */
  #readBytes = 0;
  #liveBytes = 0;
  #unwantedBytes = 0;
  #last = "";
  #isOver = true;

  constructor(range: Range, parts: ScanParts & { readonly nowMs: number }) {
    this.#range = range;
    this.#parts = parts;
  }

  get after(): string | null {
    return this.#isOver ? null : this.#last;
  }

  get hasSkippedMuch(): boolean {
    return this.#gone > this.#parts.shape.goneMax || this.#garbageBytes > GARBAGE_BYTES_MAX;
  }

  get #garbageBytes(): number {
    return Math.max(0, this.#readBytes - this.#liveBytes);
  }

  /** The size of the values in it, which count as memory. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Counts what is read from a run. `take` sees only the newest entry of a key, and not the values that it hides. */
  metered(run: Run): Run {
    let part: readonly KeyedEntry[] | null = null;
    return {
      next: async () => {
        for (const entry of part ?? []) this.#readBytes += sizeOfValue(entry);
        part = await run.next();
        return part;
      },
    };
  }

  /** Returns false when the page ends before this entry. */
  take(entry: KeyedEntry): boolean {
    if (this.#isBehind(entry.key)) return false;
    const { expiry, nowMs } = this.#parts;
    const isThere = expiry.existing(entry, nowMs) !== null;
    const shown = isThere && this.#range.hasValues !== false ? entry : withoutValue(entry);
    if (isThere) {
      this.#liveBytes += sizeOfValue(entry);
      this.#unwantedBytes += sizeOfValue(entry) - sizeOfValue(shown);
    } else this.#gone += 1;
    this.#isOver =
      this.#gone <= this.#parts.shape.goneMax &&
      this.#garbageBytes + this.#unwantedBytes <= LEFT_OUT_BYTES_MAX &&
      (!isThere || this.#hasRoomFor(shown));
    if (!this.#isOver) return false;
    if (entry.content instanceof Lost) throw new Corrupt(lostInLog(entry.sequence));
    if (isThere) this.#add(shown);
    this.#last = entry.key;
    return true;
  }

  #isBehind(key: string): boolean {
    const { from, end, isReversed } = this.#range;
    return isReversed ? key < from : end !== null && key >= end;
  }

  #hasRoomFor({ key, content }: KeyedEntry): boolean {
    const { entriesMax, bytesMax } = this.#range;
    this.#bytes += sizeInJson(key, content?.type ?? "") + ENTRY_OVERHEAD_BYTES;
    this.#bytes += content?.value.length ?? 0;
    const isShort = this.#parts.account.pressure() > 0;
    const pageBytes = isShort ? Math.min(SHORT_PAGE_BYTES, bytesMax) : bytesMax;
    const { length } = this.entries;
    return length < entriesMax && (length === 0 || this.#bytes <= pageBytes);
  }

  #add(entry: KeyedEntry): void {
    // Copied, because a view would keep its whole block in memory.
    this.entries.push(ownEntry(entry));
    this.#heldBytes += sizeOfValue(entry);
    this.#parts.account.add(sizeOfValue(entry));
  }
}

const sizeOfValue = ({ content }: KeyedEntry): number => content?.value.length ?? 0;
