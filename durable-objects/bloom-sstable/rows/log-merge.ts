/**
 * @module
 * Keeps the log short. Writes keep adding rows to it, and every wake reads all of them. A flush would shorten the log
 * too, but a few small writes are not worth a table and its compactions. So the newest rows are merged into one
 * ordinary row, without the values that were overwritten and the results that have expired.
 */
import type { KnownOp } from "../../../shared/protocols/records/write-conditions.ts";
import { type KeyedEntry, LOST } from "../table/entry.ts";
import { deserializeOps, serializeOps } from "./idempotency-rows.ts";
import { encodeLogRow, type LoggedWrites, type LogRow, readLogRow } from "./wal-row.ts";

/** Rows are merged so that a memtable's log stays below this many. If they cannot be, the memtable is flushed. */
export const LOG_ROWS_MAX = 32;
/** A merge writes a row, so it must replace at least this many. */
const MERGED_ROWS_MIN = 8;
/** Half of what a Durable Object's row can hold. */
const MERGED_BYTES_MAX = 1_000_000;

/** A decoded row: its writes and their results. */
export interface LogContent extends LoggedWrites {
  readonly ops: readonly KnownOp[];
}

export interface LogRowSize {
  readonly lastSequence: number;
  readonly sizeBytes: number;
}

/**
 * Returns how many of the newest rows to merge before the next append, which is 0 while the log is short or if they are
 * too large. The merge is size-tiered: if possible, it leaves out an older row that would be a large part of the result,
 * so that a write is copied only a few times.
 */
export function countRowsToMerge(rows: readonly LogRowSize[]): number {
  if (rows.length < LOG_ROWS_MAX - 1) return 0;
  let [totalBytes, fitting, tiered] = [0, 0, 0];
  for (const [index, { sizeBytes }] of rows.toReversed().entries()) {
    totalBytes += sizeBytes;
    if (totalBytes > MERGED_BYTES_MAX) break;
    if (index + 1 < MERGED_ROWS_MIN) continue;
    fitting = index + 1;
    if (sizeBytes * MERGED_ROWS_MIN <= totalBytes) tiered = fitting;
  }
  return tiered > 0 ? tiered : fitting;
}

/**
 * Merges the rows that follow `previousSequence`. Returns null if one of them is damaged or missing: the memtable
 * still has its writes, so a flush saves them.
 */
export function mergeLogRows(
  rows: Iterable<LogRow>,
  { previousSequence, nowMs }: { readonly previousSequence: number; readonly nowMs: number },
): LogRow | null {
  const contents: LogContent[] = [];
  let lastSequence = previousSequence;
  for (const row of rows) {
    const content = decodeIntactRow(row);
    if (content?.previousSequence !== lastSequence) return null;
    lastSequence = content.lastSequence;
    contents.push(content);
  }
  return encodeContent({ previousSequence, lastSequence, ...mergeContents(contents, nowMs) });
}

/** Returns null if the row's number, writes or results are lost. Rewriting such a row would hide its damage. */
export function decodeIntactRow(row: LogRow): LogContent | null {
  const writes = readLogRow(row);
  if (writes === null || row.isMisplaced) return null;
  if (writes.entries.some(({ content }) => content === LOST)) return null;
  const ops = row.known ? deserializeOps(row.known) : [];
  return row.known && ops.length === 0 ? null : { ...writes, ops };
}

/** @param contents oldest first */
export function mergeContents(
  contents: readonly Pick<LogContent, "entries" | "ops">[],
  nowMs: number,
): Pick<LogContent, "entries" | "ops"> {
  const newest = new Map<string, KeyedEntry>();
  const ops: KnownOp[] = [];
  for (const content of contents) {
    for (const entry of content.entries) newest.set(entry.key, entry);
    for (const op of content.ops) if (op.untilMs >= nowMs) ops.push(op);
  }
  return { entries: [...newest.values()].sort((a, b) => a.sequence - b.sequence), ops };
}

export function encodeContent(content: LogContent): LogRow {
  return { ...encodeLogRow(content), known: serializeOps(content.ops) };
}
