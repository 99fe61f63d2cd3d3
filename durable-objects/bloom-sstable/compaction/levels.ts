/**
 * @module
 * The levels of the LSM tree (as in LevelDB, "impl"). This module decides which tables a read needs, and what to
 * compact next.
 *
 * 1. Level 0 holds the flushed tables, newest first. A key can be in several of them.
 * 2. In each deeper level, the tables are sorted by key, and a key is in at most one table.
 * 3. A key's entry in one level is newer than its entries in all deeper levels.
 */

import { lowerBound } from "../lower-bound.ts";
import type { SizeSettings } from "../size-settings.ts";
import type { KeyRange } from "../table/byte-key.ts";
import type { TableMeta } from "../table/table.ts";

export type Levels = readonly (readonly TableMeta[])[];

export interface Compaction {
  readonly from: number;
  /** The target level, which receives the new tables. */
  readonly level: number;
  /** Ordered from newest to oldest. */
  readonly inputs: readonly TableMeta[];
  /** Whether no deeper level overlaps the inputs, in which case tombstones can be dropped. */
  readonly isBottom: boolean;
}

/** Returns the levels with a newly flushed table added to level 0. */
export function withFlushedTable(levels: Levels, table: TableMeta): Levels {
  const [flushed = [], ...deeper] = levels;
  return [[table, ...flushed], ...deeper];
}

export function withCompactionApplied(
  levels: Levels,
  { level, inputs }: Pick<Compaction, "level" | "inputs">,
  outputs: readonly TableMeta[],
): Levels {
  const removed = new Set(inputs.map(({ id }) => id));
  const depth = Math.max(levels.length, level + 1);
  return Array.from({ length: depth }, (_, levelIndex) => {
    const remaining = (levels[levelIndex] ?? []).filter(({ id }) => !removed.has(id));
    if (levelIndex !== level) return remaining;
    return [...remaining, ...outputs].sort((a, b) => (a.firstKey < b.firstKey ? -1 : 1));
  });
}

/** Yields the tables whose range includes the key, newest first. */
export function* tablesFor(levels: Levels, key: string): Generator<TableMeta> {
  const [flushed = [], ...deeper] = levels;
  for (const table of flushed) if (covers(table, key)) yield table;
  for (const level of deeper) {
    const table = level[findTableIndex(level, key)];
    if (table !== undefined && covers(table, key)) yield table;
  }
}

function covers({ firstKey, lastKey }: TableMeta, key: string): boolean {
  return firstKey <= key && key <= lastKey;
}

/** Returns the index of the first table in a sorted level whose last key is at least `key`. */
export function findTableIndex(level: readonly TableMeta[], key: string): number {
  return lowerBound(level.length, (index) => (level[index]?.lastKey ?? "") < key);
}

export function sizeOfLevel(level: readonly TableMeta[]): number {
  return level.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Returns the size of each level as a multiple of its compaction threshold. */
export function levelFill(
  levels: Levels,
  { flushedMax, level1Bytes, growth }: SizeSettings,
): number[] {
  const [flushed = [], ...deeper] = levels;
  return [
    flushed.length / flushedMax,
    ...deeper.map((tables, index) => sizeOfLevel(tables) / (level1Bytes * growth ** index)),
  ];
}

/**
 * Chooses the next compaction, in the level that most exceeds its threshold. Returns null if no level has reached its
 * threshold. `after` returns the key at which a level's last compaction ended, so that its tables are compacted
 * round-robin.
 */
export function nextCompaction(
  levels: Levels,
  settings: SizeSettings,
  after: (level: number) => string,
): Compaction | null {
  const fill = levelFill(levels, settings);
  const fullest = Math.max(...fill);
  if (fullest < 1) return null;
  const from = fill.indexOf(fullest);
  const tables = levels[from] ?? [];
  const next = tables.find(({ firstKey }) => firstKey > after(from)) ?? tables[0];
  return next === undefined ? null : planMerge(levels, from, from === 0 ? tables : [next]);
}

/**
 * Chooses a table to rewrite because at least half of it has expired, so that the rewrite never writes more than it
 * frees. Returns null if there is no such table. Level 0 is skipped, because its few tables are merged soon anyway.
 */
export function nextExpiryCompaction(levels: Levels, nowMs: number): Compaction | null {
  for (const [level, tables] of levels.entries()) {
    const next = level === 0 ? undefined : tables.find((table) => halfExpiredMs(table) <= nowMs);
    if (next !== undefined) return planRewrite(levels, level, next);
  }
  return null;
}

/** Returns when `nextExpiryCompaction` will first find a table, or null if it never will. */
export function nextExpiryMs(levels: Levels): number | null {
  const tables = levels.slice(1).flat();
  const atMs = tables.reduce((firstMs, table) => Math.min(firstMs, halfExpiredMs(table)), Infinity);
  return Number.isFinite(atMs) ? atMs : null;
}

function halfExpiredMs({ expiry }: TableMeta): number {
  return expiry?.halfMs ?? Number.POSITIVE_INFINITY;
}

/** A garbage collection pass over a key range, from the top level down. */
export interface GarbageCollectionPass extends KeyRange {
  /** Values that expire later are left for another pass. */
  readonly atMs: number;
  /** All levels above this one are done, and so are the tables of this level up to the key `after`. */
  readonly level: number;
  readonly after: string;
}

/**
 * Returns the next compaction of a pass and the resulting progress, or null when the pass is over. Tombstones, expired
 * values and values that shadow older values are compacted into deeper levels until no older entry of their key
 * remains.
 */
export function nextCollectionStep(
  levels: Levels,
  pass: GarbageCollectionPass,
): { readonly compaction: Compaction; readonly pass: GarbageCollectionPass } | null {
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
      return { compaction: planMerge(levels, 0, tables), pass: { ...pass, level: 1 } };
    }
    const compaction = isBottom(levels, level, [next])
      ? planRewrite(levels, level, next)
      : planMerge(levels, level, [next]);
    return { compaction, pass: { ...pass, level, after: next.lastKey } };
  }
  return null;
}

function planRewrite(levels: Levels, level: number, table: TableMeta): Compaction {
  return { from: level, level, inputs: [table], isBottom: isBottom(levels, level, [table]) };
}

/** The progress of a full compaction, which an operator requests to merge all tables into the deepest level. */
export interface FullCompaction {
  /** All levels above this level are done. */
  readonly level: number;
  /** In the current level, the tables up to this key are done. */
  readonly after: string;
  /** Whether to drop damaged data, which also requires rewriting the deepest level. */
  readonly dropsDamage: boolean;
}

/**
 * Returns the next step of a full compaction and the resulting progress, or null when it is complete. Tables in the
 * deepest level are rewritten if they contain an expired value, or have yet to move to R2.
 */
export function nextFullCompactionStep(
  levels: Levels,
  whole: FullCompaction,
  nowMs: number,
  unmigrated?: ReadonlySet<string>,
): { readonly compaction: Compaction; readonly whole: FullCompaction } | null {
  const deepest = Math.max(
    1,
    levels.findLastIndex((tables) => tables.length > 0),
  );
  let { level, after } = whole;
  for (; level <= deepest; level += 1, after = "") {
    const tables = levels[level] ?? [];
    const includesAllTables = level < deepest || whole.dropsDamage;
    const next = tables.find(({ id, firstKey, expiry }) => {
      const hasExpired = expiry !== undefined && expiry.firstMs <= nowMs;
      return firstKey > after && (includesAllTables || hasExpired || unmigrated?.has(id));
    });
    if (next === undefined) continue;
    if (level === 0) {
      return { compaction: planMerge(levels, 0, tables), whole: { ...whole, level: 1, after } };
    }
    const compaction =
      level < deepest ? planMerge(levels, level, [next]) : planRewrite(levels, level, next);
    return { compaction, whole: { ...whole, level, after: next.lastKey } };
  }
  return null;
}

function planMerge(levels: Levels, from: number, chosen: readonly TableMeta[]): Compaction {
  const level = from + 1;
  const inputs = [...chosen, ...overlapping(levels[level] ?? [], chosen)];
  return { from, level, inputs, isBottom: isBottom(levels, level, inputs) };
}

function isBottom(levels: Levels, level: number, inputs: readonly TableMeta[]): boolean {
  return levels.slice(level + 1).every((deep) => overlapping(deep, inputs).length === 0);
}

/** Returns the tables of `level` that overlap the combined key range of `tables`. */
export function overlapping(
  level: readonly TableMeta[],
  tables: readonly TableMeta[],
): readonly TableMeta[] {
  const first = tables.reduce(
    (min, { firstKey }) => (firstKey < min ? firstKey : min),
    "\xff".repeat(513),
  );
  const last = tables.reduce((max, { lastKey }) => (lastKey > max ? lastKey : max), "");
  return level.filter(({ firstKey, lastKey }) => firstKey <= last && lastKey >= first);
}
