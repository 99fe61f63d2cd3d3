/**
 * @module
 * The tables in their levels (as in LevelDB, "impl"). Decides which tables a read needs, and what to compact next.
 *
 * 1. Level 0 has the flushed tables, the newest first. A key can be in several of them.
 * 2. In each deeper level the tables are in the order of their keys, and a key is in one table at most.
 * 3. The entry of a key in one level is newer than its entries in all deeper levels.
 */
import type { KeyRange } from "../key-range.ts";
import { lowerBound } from "../lower-bound.ts";
import type { Shape } from "../size-settings.ts";
import type { TableMeta } from "../table/table.ts";

export type Levels = readonly (readonly TableMeta[])[];

export interface Compaction {
  readonly from: number;
  /** The level of the new tables. */
  readonly level: number;
  /** The newest first. */
  readonly inputs: readonly TableMeta[];
  /** No deeper level has these keys, so deletions need not be kept. */
  readonly isBottom: boolean;
}

/** The levels with a new flushed table. */
export function withFlushed(levels: Levels, table: TableMeta): Levels {
  const [flushed = [], ...deeper] = levels;
  return [[table, ...flushed], ...deeper];
}

export function withCompacted(
  levels: Levels,
  { level, inputs }: Pick<Compaction, "level" | "inputs">,
  outputs: readonly TableMeta[],
): Levels {
  const gone = new Set(inputs.map(({ id }) => id));
  const depth = Math.max(levels.length, level + 1);
  return Array.from({ length: depth }, (_, at) => {
    const kept = (levels[at] ?? []).filter(({ id }) => !gone.has(id));
    if (at !== level) return kept;
    return [...kept, ...outputs].sort((a, b) => (a.firstKey < b.firstKey ? -1 : 1));
  });
}

/** The tables whose range includes the key, the newest first. */
export function* tablesFor(levels: Levels, key: string): Generator<TableMeta> {
  const [flushed = [], ...deeper] = levels;
  for (const table of flushed) if (holds(table, key)) yield table;
  for (const level of deeper) {
    const table = level[firstEndingFrom(level, key)];
    if (table !== undefined && holds(table, key)) yield table;
  }
}

function holds({ firstKey, lastKey }: TableMeta, key: string): boolean {
  return firstKey <= key && key <= lastKey;
}

/** The position in a sorted level of the first table whose last key is `key` or greater. */
export function firstEndingFrom(level: readonly TableMeta[], key: string): number {
  return lowerBound(level.length, (place) => (level[place]?.lastKey ?? "") < key);
}

export function sizeOfLevel(level: readonly TableMeta[]): number {
  return level.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** The size of each level as a multiple of the size at which it is compacted. */
export function levelFill(levels: Levels, { flushedMax, level1Bytes, growth }: Shape): number[] {
  const [flushed = [], ...deeper] = levels;
  return [
    flushed.length / flushedMax,
    ...deeper.map((tables, place) => sizeOfLevel(tables) / (level1Bytes * growth ** place)),
  ];
}

/**
 * Chooses the next compaction, in the level that exceeds its size the most. Null when no level does. `after` returns
 * the key at which the last compaction of a level ended, so that all tables of a level get their turn.
 */
export function nextCompaction(
  levels: Levels,
  shape: Shape,
  after: (level: number) => string,
): Compaction | null {
  const fill = levelFill(levels, shape);
  const fullest = Math.max(...fill);
  if (fullest < 1) return null;
  const from = fill.indexOf(fullest);
  const tables = levels[from] ?? [];
  const next = tables.find(({ firstKey }) => firstKey > after(from)) ?? tables[0];
  return next === undefined ? null : compactionOf(levels, from, from === 0 ? tables : [next]);
}

/**
 * Rewrites one table of which at least half has expired, so that this never writes more than it frees. Null when there
 * is none. The tables of level 0 are few, and are merged soon.
 */
export function nextExpired(levels: Levels, nowMs: number): Compaction | null {
  for (const [level, tables] of levels.entries()) {
    const next = level === 0 ? undefined : tables.find((table) => halfExpiredMs(table) <= nowMs);
    if (next !== undefined) return rewriting(levels, level, next);
  }
  return null;
}

/** When `nextExpired` first finds a table. Null if it never will. */
export function nextExpiryMs(levels: Levels): number | null {
  const tables = levels.slice(1).flat();
  const atMs = tables.reduce((firstMs, table) => Math.min(firstMs, halfExpiredMs(table)), Infinity);
  return Number.isFinite(atMs) ? atMs : null;
}

function halfExpiredMs({ expiry }: TableMeta): number {
  return expiry?.halfMs ?? Number.POSITIVE_INFINITY;
}

/** A pass through the levels, from the top, that removes the garbage of a key range. */
export interface Collection extends KeyRange {
  /** Values that expire later are left for another pass. */
  readonly atMs: number;
  /** All levels above this one are done, and so are the tables of this level up to the key `after`. */
  readonly level: number;
  readonly after: string;
}

/**
 * The next compaction of a pass, and the progress after it. Null when the pass is over. Tombstones, expired values and
 * values that hide larger ones move down until there is nothing left for them to hide.
 */
export function nextOfCollection(
  levels: Levels,
  pass: Collection,
): { readonly compaction: Compaction; readonly pass: Collection } | null {
  const { from, end, atMs } = pass;
  for (let { level, after } = pass; level < levels.length; level += 1, after = "") {
    const tables = levels[level] ?? [];
    const next = tables.find(({ firstKey, lastKey, deletions, hiddenBytes = 0, expiry }) => {
      const isWithin = lastKey > after && lastKey >= from && (end === null || firstKey < end);
      const hasExpired = expiry !== undefined && expiry.firstMs <= atMs;
      return isWithin && (deletions > 0 || hiddenBytes > 0 || hasExpired);
    });
    if (next === undefined) continue;
    if (level === 0) {
      return { compaction: compactionOf(levels, 0, tables), pass: { ...pass, level: 1 } };
    }
    const compaction = isBottom(levels, level, [next])
      ? rewriting(levels, level, next)
      : compactionOf(levels, level, [next]);
    return { compaction, pass: { ...pass, level, after: next.lastKey } };
  }
  return null;
}

function rewriting(levels: Levels, level: number, table: TableMeta): Compaction {
  return { from: level, level, inputs: [table], isBottom: isBottom(levels, level, [table]) };
}

/** The progress of merging all tables into the deepest level, as an operator has asked for. */
export interface Whole {
  /** All levels above this one are done, */
  readonly level: number;
  /** and the tables of this level up to this key. */
  readonly after: string;
  /** Damaged data is left out, for which the deepest level is rewritten too. */
  readonly dropsDamage: boolean;
}

/**
 * The next compaction towards one level, and the progress after it. Null when everything is done. Tables of the deepest
 * level are rewritten if a value has expired.
 */
export function nextOfWhole(
  levels: Levels,
  whole: Whole,
  nowMs: number,
): { readonly compaction: Compaction; readonly whole: Whole } | null {
  const deepest = Math.max(
    1,
    levels.findLastIndex((tables) => tables.length > 0),
  );
  let { level, after } = whole;
  for (; level <= deepest; level += 1, after = "") {
    const tables = levels[level] ?? [];
    const isAll = level < deepest || whole.dropsDamage;
    const next = tables.find(({ firstKey, expiry }) => {
      return firstKey > after && (isAll || (expiry !== undefined && expiry.firstMs <= nowMs));
    });
    if (next === undefined) continue;
    if (level === 0) {
      return { compaction: compactionOf(levels, 0, tables), whole: { ...whole, level: 1, after } };
    }
    const compaction =
      level < deepest ? compactionOf(levels, level, [next]) : rewriting(levels, level, next);
    return { compaction, whole: { ...whole, level, after: next.lastKey } };
  }
  return null;
}

function compactionOf(levels: Levels, from: number, chosen: readonly TableMeta[]): Compaction {
  const level = from + 1;
  const inputs = [...chosen, ...overlapping(levels[level] ?? [], chosen)];
  return { from, level, inputs, isBottom: isBottom(levels, level, inputs) };
}

function isBottom(levels: Levels, level: number, inputs: readonly TableMeta[]): boolean {
  return levels.slice(level + 1).every((deep) => overlapping(deep, inputs).length === 0);
}

/** The tables of a level whose keys overlap with the range of other tables. */
export function overlapping(
  level: readonly TableMeta[],
  tables: readonly TableMeta[],
): readonly TableMeta[] {
  const first = tables.reduce(
    (least, { firstKey }) => (firstKey < least ? firstKey : least),
    "\xff".repeat(513),
  );
  const last = tables.reduce((most, { lastKey }) => (lastKey > most ? lastKey : most), "");
  return level.filter(({ firstKey, lastKey }) => firstKey <= last && lastKey >= first);
}
