/**
 * @module
 * Merges sorted runs of entries, keeping only the newest entry of each key.
 */
import type { KeyRange } from "../table/byte-key.ts";
import { type KeyedEntry, supersede } from "../table/entry.ts";

/** A sorted sequence of entries that is read in chunks. */
export interface Run {
  /** Returns the next chunk, or null at the end. */
  next(): Promise<readonly KeyedEntry[] | null>;
}

/** Creates a run from entries that are already in memory. */
export function createRun(entries: readonly KeyedEntry[]): Run {
  let rest: readonly KeyedEntry[] | null = entries;
  return {
    async next() {
      const chunk = rest;
      rest = null;
      return chunk;
    },
  };
}

/** A read position in a run. */
class Cursor {
  readonly #run: Run;
  #chunk: readonly KeyedEntry[] = [];
  #index = 0;
  #isExhausted = false;

  constructor(run: Run) {
    this.#run = run;
  }

  get entry(): KeyedEntry | undefined {
    return this.#chunk[this.#index];
  }

  get needsPart(): boolean {
    return this.#index >= this.#chunk.length && !this.#isExhausted;
  }

  advance(): void {
    this.#index += 1;
  }

  async load(): Promise<void> {
    while (this.needsPart) {
      const chunk = await this.#run.next();
      this.#isExhausted = chunk === null;
      this.#chunk = chunk ?? [];
      this.#index = 0;
    }
  }
}

/**
 * Calls `take` with the newest entry of each key, in key order, until `take` returns false or all runs end.
 *
 * @param runs ordered from newest to oldest
 * @returns whether all entries were taken
 */
export async function merge(
  runs: readonly Run[],
  take: (entry: KeyedEntry) => boolean,
  { isReversed = false }: Pick<KeyRange, "isReversed"> = {},
): Promise<boolean> {
  let cursors = runs.map((run) => new Cursor(run));
  for (;;) {
    for (const cursor of cursors) if (cursor.needsPart) await cursor.load();
    cursors = cursors.filter(({ entry }) => entry !== undefined);
    if (cursors.length === 0) return true;
    while (cursors.every(({ needsPart }) => !needsPart)) {
      const newest = takeNext(cursors, isReversed);
      if (!take(newest)) return false;
    }
  }
}

/**
 * Returns the newest entry of the smallest key (or the largest, if reversed), and advances all cursors past that key.
 */
function takeNext(cursors: readonly Cursor[], isReversed: boolean): KeyedEntry {
  let firstEntry: KeyedEntry | undefined;
  for (const { entry } of cursors) {
    if (entry === undefined) continue;
    if (
      firstEntry === undefined ||
      (isReversed ? entry.key > firstEntry.key : entry.key < firstEntry.key)
    ) {
      firstEntry = entry;
    }
  }
  let newest = firstEntry as KeyedEntry;
  for (const cursor of cursors) {
    const { entry } = cursor;
    if (entry?.key !== newest.key) continue;
    if (entry !== firstEntry) newest = { key: newest.key, ...supersede(entry, newest) };
    cursor.advance();
  }
  return newest;
}
