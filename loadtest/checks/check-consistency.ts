/** @module Checks a session's whole history against the consistency model that the pattern guarantees. */
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Finding, Observed, RequestRecord } from "../protocol/k6-output.ts";
import { checkRegisters } from "./register-history.ts";
import { checkHistory } from "./versioned-history.ts";

/** An HTML timeline of a violation, stored with the run. The finding refers to it by file name. */
export interface Page {
  readonly file: string;
  readonly html: string;
}

export interface JudgedHistory {
  readonly findings: readonly Finding[];
  readonly pages: readonly Page[];
}

export function judgeHistory(
  { records, asides }: { records: readonly RequestRecord[]; asides: readonly Observed[] },
  { pattern, consistency, judgedBy }: JourneyMeta,
  repeat: number,
): JudgedHistory {
  const answered = records
    .filter((record) => record.error === null)
    .map(({ index, startMs, elapsedMs, history }) => {
      return { request: index, startMs, endMs: startMs + elapsedMs, history };
    });
  const observed = [...asides, ...answered];
  const areWritesComplete = answered.length === records.length;
  if (consistency !== "linearizable" || judgedBy !== "tokens") {
    const finding = checkHistory(observed, consistency, areWritesComplete);
    return { findings: finding === null ? [] : [finding], pages: [] };
  }
  const judged = checkRegisters(observed, areWritesComplete);
  if (judged === null) return { findings: [], pages: [] };
  const { finding, page } = judged;
  if (page === null) return { findings: [finding], pages: [] };
  const file = `history-${pattern}-${repeat + 1}.html`;
  const violations = finding.violations.map(
    (violation) => `${violation}; see the timeline ${file}`,
  );
  return { findings: [{ ...finding, violations }], pages: [{ file, html: page }] };
}
