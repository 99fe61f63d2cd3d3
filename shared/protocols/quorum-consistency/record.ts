/**
 * @module
 * What the voters agree on for one key. Besides the content, a record lists the last writes that led to it. So a
 * proposer that got no definite response learns from any later record whether its write was applied.
 */
import type { KnownOp } from "../records/write-conditions.ts";
import type { Content } from "../records/write-types.ts";
import { ballotMs } from "./ballot.ts";

export interface VotedRecord {
  /** Null: deleted, or never written. */
  readonly content: Content | null;
  /**
   * Versions of the writes that led to this record, oldest first. A version is the ballot of the write, and the time of
   * expiry if the value has one (`expiry.ts`). The last one is that of the record. The first one is a boundary: writes up to
   * that ballot may be missing.
   */
  readonly history: readonly string[];
  /** Writes that their callers may repeat with the same Idempotency-Key. */
  readonly ops: readonly KnownOp[];
}

/** A record whose content may be withheld, because nobody asked for it. */
export type RecordHead = Omit<VotedRecord, "content"> & {
  readonly content: Content | null | "withheld";
};

/** More writes than can happen between an accept and its proposer's next round. */
const HISTORY_MAX = 32;
/** Longer than any proposer keeps asking about its write. */
const HISTORY_MS = 15_000;

/** Null when the record has no content. Repairs and refused writes do not change the version. */
export function versionOf({ content, history }: RecordHead): string | null {
  return content === null ? null : (history.at(-1) ?? null);
}

/** The history after a write. */
export function historyWith(history: readonly string[], version: string): readonly string[] {
  const oldestMs = ballotMs(version) - HISTORY_MS;
  const isOld = (entry: string | undefined) => entry !== undefined && ballotMs(entry) < oldestMs;
  let from = Math.max(0, history.length + 1 - HISTORY_MAX);
  while (isOld(history[from + 1])) from += 1;
  return [...history.slice(from), version];
}
