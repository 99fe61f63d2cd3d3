/** @module Checks a session's whole history against the consistency model that the pattern guarantees. */
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Finding, ObservedInterval, RequestRecord } from "../protocol/k6-output.ts";
import { checkRegisters } from "./register-history.ts";
import { checkHistory } from "./versioned-history.ts";

/** An HTML timeline of a violation, stored with the run. The finding refers to it by file name. */
export interface TimelinePage {
  readonly file: string;
  readonly html: string;
}

export interface HistoryResult {
  readonly findings: readonly Finding[];
  readonly pages: readonly TimelinePage[];
}

interface SessionHistory {
  readonly records: readonly RequestRecord[];
  readonly asides: readonly ObservedInterval[];
  /** Indexes of the failed requests that excuse only the write that they attempted. Other failures excuse any write. */
  readonly unknown?: readonly number[] | undefined;
}

const toInterval = ({ index, startMs, elapsedMs, history }: RequestRecord): ObservedInterval => ({
  request: index,
  startMs,
  endMs: startMs + elapsedMs,
  history,
});

export function checkConsistency(
  { records, asides, unknown }: SessionHistory,
  { pattern, consistency, judgedBy }: JourneyMeta,
  repeat: number,
): HistoryResult {
  const succeeded = records.filter((record) => record.error === null).map(toInterval);
  const unknownIndexes = new Set(unknown);
  const attempted = records.filter(({ index }) => unknownIndexes.has(index)).map(toInterval);
  const observed = [...asides, ...succeeded];
  const areWritesComplete = succeeded.length + attempted.length === records.length;
  if (consistency !== "linearizable" || judgedBy !== "tokens") {
    const finding = checkHistory(observed, consistency, areWritesComplete, attempted);
    return { findings: finding === null ? [] : [finding], pages: [] };
  }
  const result = checkRegisters(observed, areWritesComplete, attempted);
  if (result === null) return { findings: [], pages: [] };
  const { finding, page } = result;
  if (page === null) return { findings: [finding], pages: [] };
  const file = `history-${pattern}-${repeat + 1}.html`;
  const violations = finding.violations.map(
    (violation) => `${violation}; see the timeline ${file}`,
  );
  return { findings: [{ ...finding, violations }], pages: [{ file, html: page }] };
}
