import type { Clock, Sleep } from "../../shared/kernel/time.ts";
import { createRun, merge, type Run } from "./compaction/merge.ts";
import { tableIterator } from "./compaction/table-iterator.ts";
import { Corrupt, lostWriteLocation } from "./corruption.ts";
import type { Expiry } from "./expiry.ts";
import type { SizeSettings } from "./size-settings.ts";
import type { StoreState } from "./store-state.ts";
import { byteKey, type KeyRange } from "./table/byte-key.ts";
import { type KeyedEntry, Lost, withCopiedValue, withoutValue } from "./table/entry.ts";
import type { MemoryAccount } from "./write/isolate-memory.ts";

/** The size of an entry in a response, excluding its key, type and value. */
const ENTRY_OVERHEAD_BYTES = 100;
/** A page ends after it has skipped this many bytes of values, whether they are garbage or were not requested. */
const SKIPPED_BYTES_MAX = 8 * 1_024 * 1_024;
/** A page that reads this many bytes of deleted, expired and replaced values triggers garbage collection. */
const GARBAGE_BYTES_MAX = SKIPPED_BYTES_MAX / 2;
/** A flush is worthwhile if the memtables account for this share of the keys or bytes that trigger garbage collection. */
const FLUSH_SHARE_MIN = 1 / 16;
/** The maximum size of a page while memory is scarce. */
const LOW_MEMORY_PAGE_BYTES = 256 * 1_024;

export interface Range extends KeyRange {
  readonly entriesMax: number;
  /** The maximum total size of the entries. The first entry is always included. */
  readonly bytesMax: number;
  /** If false, each entry has an empty value. Default: true. */
  readonly hasValues?: boolean;
  /** A content type. Values of this type end after their first newline, and all others are empty. */
  readonly firstLineOf?: string | undefined;
  /** For this long, garbage does not end a page that is still empty. Default: 0. */
  readonly skipMs?: number | undefined;
}

export interface Page {
  /** The live entries, without tombstones or expired values. */
  readonly entries: readonly KeyedEntry[];
  /** The next page starts after this key. Null if the range has no more keys. */
  readonly after: string | null;
  /** The name of the snapshot from which later pages can be read, if one was requested. */
  readonly snapshot?: string;
}

/** `key` is a byte string, so each character takes one byte in the response, or several if JSON escapes it. */
const sizeInJson = (key: string, type: string) => JSON.stringify([key, byteKey(type)]).length;

/** What a scan reads: the store's current state, or a snapshot of it. */
export type ScanSource = Pick<StoreState, "levels" | "reader" | "pins" | "recent">;

export interface SkippedGarbage {
  readonly range: KeyRange;
  /** Whether much of it is in the memtables or hidden by them, so that compactions cannot remove it before a flush. */
  readonly needsFlush: boolean;
}

export interface ScanDeps {
  readonly account: Pick<MemoryAccount, "add" | "pressure">;
  readonly expiry: Expiry;
  readonly settings: Pick<SizeSettings, "goneMax">;
  /** Called when a page has skipped a lot of garbage. */
  readonly onGarbage: (garbage: SkippedGarbage) => void;
}

/**
 * Lists the keys of a range in order, from one snapshot. Pages are shorter while memory is scarce, because many may be
 * read concurrently.
 *
 * @throws Corrupt
 */
export async function scan(state: ScanSource, range: Range, deps: ScanDeps): Promise<Page> {
  const nowMs = deps.expiry.nowMs();
  const memtableEntries = state.recent(range, { liveMax: range.entriesMax + 1, nowMs });
  const page = new PageBuilder(range, memtableEntries, { ...deps, nowMs });
  const read = async () => {
    const { levels, reader } = state;
    const [flushed = [], ...deeper] = levels;
    const runs = [...flushed.map((table) => [table]), ...deeper];
    const allRuns = [
      ...memtableEntries.map(createRun),
      ...runs.map((tables) => page.metered(tableIterator(reader, tables, range))),
    ];
    await merge(allRuns, (entry) => page.take(entry), range);
  };
  try {
    await state.pins.during(read);
  } finally {
    deps.account.add(-page.heldBytes);
  }
  const { entries, after } = page;
  if (page.hasSkippedMuch) {
    const { from, end, isReversed } = range;
    const lastKeyBound = after === null ? {} : isReversed ? { from: after } : { end: `${after}\0` };
    deps.onGarbage({ range: { from, end, ...lastKeyBound }, needsFlush: page.needsFlush });
  }
  return { entries, after };
}

/**
 * Repeats `scan` until it finds an entry, or `skipMs` have passed. All steps read the same state, because a batch that is
 * written between two of them would show only in part.
 *
 * @param source must not change
 * @throws Corrupt
 */
export function scanPastGarbage(
  source: ScanSource,
  range: Range,
  deps: ScanDeps & { readonly clock: Clock; readonly sleep: Sleep },
): Promise<Page> {
  const endsAtMs = deps.clock() + (range.skipMs ?? 0);
  return source.pins.during(async () => {
    let page = await scan(source, range, deps);
    while (page.entries.length === 0 && page.after !== null && deps.clock() < endsAtMs) {
      // Lets other calls run, and the clock advance.
      await deps.sleep(1);
      const rest = range.isReversed ? { end: page.after } : { from: `${page.after}\0` };
      page = await scan(source, { ...range, ...rest }, deps);
    }
    return page;
  });
}

/** Returns the store's current state as a source that later writes do not change, and the memory that this takes. */
export function frozenSource(state: StoreState): { source: ScanSource; memoryBytes: number } {
  const { levels, reader, pins } = state;
  const memtable = state.copyMemtables();
  const recent: ScanSource["recent"] = (range, limit) => [memtable.list(range, limit)];
  return { source: { levels, reader, pins, recent }, memoryBytes: memtable.bytes };
}

/** Accumulates entries until the page is full. */
class PageBuilder {
  readonly entries: KeyedEntry[] = [];
  readonly #range: Range;
  readonly #deps: ScanDeps & { readonly nowMs: number };
  readonly #memtableKeys = new Set<string>();
  /** The dead keys in the memtables, and the size of the values that the memtables hide. */
  readonly #unflushed = { deadKeys: 0, hiddenBytes: 0 };
  #heldBytes = 0;
  #bytes = 0;
  #deadKeys = 0;
  /**
   * Total value sizes. `#readBytes` covers all values in the fully merged blocks, `#liveBytes` the values of live keys,
   * and `#omittedValueBytes` the live values that were not requested.
   */
  #readBytes = 0;
  #liveBytes = 0;
  #omittedValueBytes = 0;
  #lastKey = "";
  #isRangeComplete = true;

  constructor(
    range: Range,
    memtables: readonly (readonly KeyedEntry[])[],
    deps: ScanDeps & { readonly nowMs: number },
  ) {
    this.#range = range;
    this.#deps = deps;
    for (const entries of memtables) for (const { key } of entries) this.#memtableKeys.add(key);
  }

  get after(): string | null {
    return this.#isRangeComplete ? null : this.#lastKey;
  }

  get hasSkippedMuch(): boolean {
    return this.#deadKeys > this.#deps.settings.goneMax || this.#garbageBytes > GARBAGE_BYTES_MAX;
  }

  get needsFlush(): boolean {
    const { deadKeys, hiddenBytes } = this.#unflushed;
    const share = Math.max(deadKeys / this.#deps.settings.goneMax, hiddenBytes / GARBAGE_BYTES_MAX);
    return share >= FLUSH_SHARE_MIN;
  }

  get #garbageBytes(): number {
    return Math.max(0, this.#readBytes - this.#liveBytes);
  }

  /** The total size of the page's values, which is charged to the memory account. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /**
   * Wraps a run to count the bytes read from it. `take` cannot count them, because it sees only the newest entry of
   * each key.
   */
  metered(run: Run): Run {
    let part: readonly KeyedEntry[] | null = null;
    return {
      next: async () => {
        for (const entry of part ?? []) {
          this.#readBytes += sizeOfValue(entry);
          if (this.#memtableKeys.has(entry.key)) this.#unflushed.hiddenBytes += sizeOfValue(entry);
        }
        part = await run.next();
        return part;
      },
    };
  }

  /** Returns false when the page ends before this entry. */
  take(entry: KeyedEntry): boolean {
    if (this.#isPastRange(entry.key)) return false;
    const { expiry, nowMs } = this.#deps;
    const isLive = expiry.existing(entry, nowMs) !== null;
    const listedEntry = isLive ? requestedPart(entry, this.#range) : withoutValue(entry);
    if (isLive) {
      this.#liveBytes += sizeOfValue(entry);
      this.#omittedValueBytes += sizeOfValue(entry) - sizeOfValue(listedEntry);
    } else {
      this.#deadKeys += 1;
      if (this.#memtableKeys.has(entry.key)) this.#unflushed.deadKeys += 1;
    }
    this.#isRangeComplete =
      this.#deadKeys <= this.#deps.settings.goneMax &&
      this.#garbageBytes + this.#omittedValueBytes <= SKIPPED_BYTES_MAX &&
      (!isLive || this.#hasRoomFor(listedEntry));
    if (!this.#isRangeComplete) return false;
    if (entry.content instanceof Lost) throw new Corrupt(lostWriteLocation(entry.sequence));
    if (isLive) this.#add(listedEntry);
    this.#lastKey = entry.key;
    return true;
  }

  #isPastRange(key: string): boolean {
    const { from, end, isReversed } = this.#range;
    return isReversed ? key < from : end !== null && key >= end;
  }

  #hasRoomFor({ key, content }: KeyedEntry): boolean {
    const { entriesMax, bytesMax } = this.#range;
    this.#bytes += sizeInJson(key, content?.type ?? "") + ENTRY_OVERHEAD_BYTES;
    this.#bytes += content?.value.length ?? 0;
    const isMemoryScarce = this.#deps.account.pressure() > 0;
    const pageBytes = isMemoryScarce ? Math.min(LOW_MEMORY_PAGE_BYTES, bytesMax) : bytesMax;
    const { length } = this.entries;
    return length < entriesMax && (length === 0 || this.#bytes <= pageBytes);
  }

  #add(entry: KeyedEntry): void {
    // Copied, because a view would keep its whole block in memory.
    this.entries.push(withCopiedValue(entry));
    this.#heldBytes += sizeOfValue(entry);
    this.#deps.account.add(sizeOfValue(entry));
  }
}

const NEWLINE = 0x0a;

/** Returns the entry with as much of its value as the range asks for. */
function requestedPart(entry: KeyedEntry, { hasValues = true, firstLineOf }: Range): KeyedEntry {
  const { content } = entry;
  if (hasValues && firstLineOf === undefined) return entry;
  if (!hasValues || content === null || content.type !== firstLineOf) return withoutValue(entry);
  const lineBytes = content.value.indexOf(NEWLINE) + 1 || content.value.length;
  return { ...entry, content: { ...content, value: content.value.subarray(0, lineBytes) } };
}

const sizeOfValue = ({ content }: KeyedEntry): number => content?.value.length ?? 0;
