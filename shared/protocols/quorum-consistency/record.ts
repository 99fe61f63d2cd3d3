/**
 * @module
 * What the voters agree on for one key. Besides the content, a record lists the last writes that led to it, so a
 * proposer that got no definite response can learn from any later record whether its write was applied.
 */
import type { KnownOp } from "../records/write-conditions.ts";
import type { Content } from "../records/write-types.ts";
import { ballotMs } from "./ballot.ts";

export interface VotedRecord {
  /** Null if the key was deleted or never written. */
  readonly content: Content | null;
  /**
   * Versions of the writes that led to this record, oldest first. A version is the write's ballot, plus the expiry time
   * if the value has one (`expiry.ts`). The last entry is the record's own version. The first entry is a boundary:
   * writes up to that ballot may be missing.
   */
  readonly history: readonly string[];
  /** Recent writes that their callers may retry with the same Idempotency-Key. */
  readonly ops: readonly KnownOp[];
}

/** A record whose content may be withheld, because it was not requested. */
export type RecordHead = Omit<VotedRecord, "content"> & {
  readonly content: Content | null | "withheld";
};

/**
 * Maximum length of the history. It exceeds the number of writes that can happen between an accept and its proposer's
 * next round.
 */
const HISTORY_MAX = 32;
/** How long history entries are retained. Longer than any proposer keeps checking on its write. */
const HISTORY_RETENTION_MS = 15_000;

/** Returns null if the record has no content. Repairs and rejected writes do not change the version. */
export function versionOf({ content, history }: RecordHead): string | null {
  return content === null ? null : (history.at(-1) ?? null);
}

/** Appends a write's version to the history, and drops old entries. */
export function appendToHistory(history: readonly string[], version: string): readonly string[] {
  const oldestMs = ballotMs(version) - HISTORY_RETENTION_MS;
  const isOld = (entry: string | undefined) => entry !== undefined && ballotMs(entry) < oldestMs;
  let from = Math.max(0, history.length + 1 - HISTORY_MAX);
  while (isOld(history[from + 1])) from += 1;
  return [...history.slice(from), version];
}
