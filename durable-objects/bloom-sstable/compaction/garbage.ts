/**
 * @module
 * Estimates how much space a compaction would free. A tombstone or a small value takes a few bytes but may hide a
 * megabyte in an older table, so level sizes do not reveal the amount of garbage. Values that were replaced by values
 * of a similar size are not counted: they fill the levels, and ordinary compactions remove them.
 */
import type { SizeSettings } from "../size-settings.ts";
import type { TableReader } from "../storage/table-reader.ts";
import type { KeyedEntry } from "../table/entry.ts";
import type { TableMeta } from "../table/table.ts";
import { type Levels, sizeOfLevel, tablesFor } from "./levels.ts";
import { tableIterator } from "./table-iterator.ts";

/**
 * Sample sizes for each new table: `MANIFEST_SAMPLES_MAX` keys are checked against the manifest, and `LOOKUP_SAMPLES_MAX` of those are
 * looked up in older tables.
 */
const MANIFEST_SAMPLES_MAX = 256;
const LOOKUP_SAMPLES_MAX = 16;
/** Roughly what a table stores for an entry besides its key and value. */
const ENTRY_OVERHEAD_BYTES = 32;
/** Garbage is collected once it makes up this share of the tables. That rewrites at most twice as much as it frees. */
const GARBAGE_SHARE_MAX = 1 / 3;

export interface EntrySize {
  readonly key: string;
  /** Null for a tombstone. */
  readonly sizeBytes: number | null;
}

export function entrySize({ key, content }: KeyedEntry): EntrySize {
  return { key, sizeBytes: content && key.length + content.value.length + ENTRY_OVERHEAD_BYTES };
}

/**
 * Estimates how many bytes of older values an entry shadows, without any reads. Assumes that each older table whose
 * range includes the key has an average-sized value for that key.
 */
export function estimateHiddenBytes(older: Levels, entry: EntrySize): number {
  let bytes = 0;
  for (const table of tablesFor(older, entry.key)) bytes += shrinkage(averageBytes(table), entry);
  return bytes;
}

/** Adds `hiddenBytes` to a new table, extrapolated from a sample of its entries. */
export async function withHiddenBytes(
  table: TableMeta,
  entries: readonly EntrySize[],
  { older, reader }: { readonly older: Levels; readonly reader: TableReader },
): Promise<TableMeta> {
  const manifestSample = sample(entries, MANIFEST_SAMPLES_MAX);
  const candidates = manifestSample.filter((entry) => estimateHiddenBytes(older, entry) > 0);
  if (candidates.length === 0) return table;
  const lookupSample = sample(candidates, LOOKUP_SAMPLES_MAX);
  let bytes = 0;
  for (const entry of lookupSample) {
    for (const olderTable of tablesFor(older, entry.key)) {
      bytes += shrinkage(await storedBytes(reader, olderTable, entry.key), entry);
    }
  }
  const scale =
    (entries.length / manifestSample.length) * (candidates.length / lookupSample.length);
  // At least 1, so that garbage collection still visits the table in case the sample missed some garbage.
  return { ...table, hiddenBytes: Math.max(1, Math.round(bytes * scale)) };
}

export function hasMuchGarbage(levels: Levels, { tableBytes }: SizeSettings): boolean {
  const tables = levels.flat();
  const garbageBytes = tables.reduce((sum, { hiddenBytes = 0 }) => sum + hiddenBytes, 0);
  return garbageBytes >= Math.max(tableBytes, GARBAGE_SHARE_MAX * sizeOfLevel(tables));
}

/**
 * Returns how many bytes are saved by replacing an older entry with this entry. Returns 0 unless the new entry is less
 * than half the size of the older one.
 */
export function shrinkage(olderBytes: number, { sizeBytes }: EntrySize): number {
  const newerBytes = sizeBytes ?? 0;
  return olderBytes > 2 * newerBytes ? olderBytes - newerBytes : 0;
}

function averageBytes({ sizeBytes, entries }: TableMeta): number {
  return sizeBytes / entries;
}

/**
 * Returns the size of a key's value in a table, or 0 if it has none. Bypasses the block cache and the read statistics.
 */
async function storedBytes(reader: TableReader, table: TableMeta, key: string): Promise<number> {
  const run = tableIterator(reader, [table], { from: key, end: null }, { skipsDamage: true });
  const [storedEntry] = (await run.next()) ?? [];
  if (storedEntry?.key !== key || storedEntry.content === null) return 0;
  // Tables compress key prefixes, so a small entry may take much less space than its length suggests.
  const bytes = Math.min(entrySize(storedEntry).sizeBytes ?? 0, averageBytes(table));
  return Math.max(bytes, storedEntry.content.value.length);
}

/**
 * Samples items at irregular intervals, because a fixed stride could systematically miss some keys, such as all the
 * large ones.
 */
function sample<Item>(items: readonly Item[], countMax: number): readonly Item[] {
  if (items.length <= countMax) return items;
  const goldenRatio = (1 + Math.sqrt(5)) / 2;
  return Array.from({ length: countMax }, (_, step) => (step * goldenRatio) % 1).flatMap(
    (share) => items[Math.floor(share * items.length)] ?? [],
  );
}
