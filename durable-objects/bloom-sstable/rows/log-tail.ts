/**
 * @module
 * Extends the newest row of the log, its tail, with a small group of writes. Cloudflare bills an update as one row,
 * whereas a new row is billed again when it is deleted. The result is an ordinary merged row (`log-merge.ts`).
 */
import { decodeIntactRow, encodeContent, type LogContent, mergeContents } from "./log-merge.ts";
import { type LogRow, sizeOfLogRow } from "./wal-row.ts";

/**
 * The tail grows to about this size, which holds ten writes of 250 bytes with their results. Each extension rewrites
 * the whole row, so a larger one would take more CPU time and save few rows.
 */
export const LOG_TAIL_BYTES = 6_000;
/** The typical size of both copies of a write's result. */
const RESULT_BYTES = 260;

export interface ExtendedRow extends LogRow {
  /** The number of the row that this one replaces. */
  readonly replaces: number;
  /** Saves the next extension from decoding the row. */
  readonly content: LogContent;
}

/** Returns the row that replaces `tail`, or null if the group writes no key, does not fit, or `tail` is damaged. */
export function extendLogRow(
  tail: LogRow | ExtendedRow,
  { entries, ops }: Pick<LogContent, "entries" | "ops">,
  nowMs: number,
): ExtendedRow | null {
  const lastSequence = entries.at(-1)?.sequence;
  let sizeBytes = sizeOfLogRow(tail);
  for (const { counters = "" } of ops) sizeBytes += RESULT_BYTES + 2 * counters.length;
  for (const { key, content } of entries) {
    sizeBytes +=
      2 * key.length + (content === null ? 0 : content.type.length + content.value.length);
  }
  if (lastSequence === undefined || sizeBytes > LOG_TAIL_BYTES) return null;
  const older = "content" in tail ? tail.content : decodeIntactRow(tail);
  if (older === null) return null;
  const { previousSequence } = older;
  const content = {
    previousSequence,
    lastSequence,
    ...mergeContents([older, { entries, ops }], nowMs),
  };
  return { ...encodeContent(content), replaces: tail.lastSequence, content };
}
