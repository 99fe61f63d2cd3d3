import type { ConsistencyLevel } from "../../protocol/journey-meta.ts";
import type { Guide } from "../../recommendations/guide.ts";
import { formatInteger, percent } from "../../statistics/format.ts";
import { outageLengthText, summarizeOutages } from "../../statistics/outage-summary.ts";
import { evidenceText, type PatternResult } from "../../statistics/results.ts";
import type { Markup } from "../markup.ts";
import { details, list, numericColumn, paragraph, table } from "./table.ts";

const CONSISTENCY_TEXT: Readonly<Record<ConsistencyLevel, string>> = {
  linearizable:
    "every read returns the last acknowledged write, and all callers see the writes of a key in the same order",
  fresh: "no read is older than the last write that was acknowledged before it started",
  session: "a caller sees its own writes, and never an older value than before",
  eventual: "replicas converge some time after the last write",
};

/** Returns `null` for runs that recorded no evidence. */
export function evidenceSection(patterns: readonly PatternResult[]): Markup | null {
  const rows = patterns
    .filter(({ evidence }) => evidence.length > 0)
    .map((result) => [
      result.pattern.id,
      formatInteger(result.response.at(-1)?.requests ?? 0),
      evidenceText(result),
    ]);
  if (rows.length === 0) return null;
  return details(
    "What the load exercised",
    paragraph(
      "Counted in each pattern's heaviest session, including its warm-up and any loads with several callers. A run is invalid if it misses what defines a pattern.",
    ),
    table(null, ["Pattern", numericColumn("Tier"), "Evidence"], rows),
  );
}

export function verificationSection(patterns: readonly PatternResult[]): Markup {
  const levels = [...new Set(patterns.map(({ pattern }) => pattern.consistency))];
  return details(
    "What each pattern guarantees, and what was verified",
    table(
      null,
      ["Pattern", "Guarantee", "Workload", "Verified", "Reads"],
      patterns.map(({ pattern }) => [
        pattern.id,
        pattern.promise,
        pattern.workload,
        pattern.verifies,
        pattern.consistency,
      ]),
    ),
    list(levels.map((level) => `${level}: ${CONSISTENCY_TEXT[level]}.`)),
  );
}

export const reliabilitySection = ({ reliability, results }: Guide): Markup => {
  const hasScenario = results.scenarios.outage.length > 0;
  const outageText = ({ pattern }: PatternResult) => {
    const summary = summarizeOutages(results, pattern.id);
    return summary === null ? "–" : outageLengthText(summary);
  };
  return details(
    "Ranking by reliability",
    paragraph(
      "Patterns share a rank if the difference between their error rates could be due to chance. ",
      hasScenario
        ? "The last column is the slowest successful call, or the time for which calls failed, during the worst fault. A pattern that cannot replace a failed database is down until it returns."
        : "To measure outages, run the lab with --scenario outage.",
    ),
    table(
      null,
      [
        "Pattern",
        ...[
          "Rank",
          results.trust.unanswered > 0 ? "Errors and wrong responses" : "Wrong responses",
          "Failed checks",
          "Error rate, upper bound (95%)",
          ...(hasScenario ? ["Longest outage"] : []),
        ].map(numericColumn),
      ],
      reliability.map(({ pattern, rank, estimate, result }) => [
        pattern,
        rank,
        `${formatInteger(result.wrongAnswers)} of ${formatInteger(result.answers)}`,
        `${formatInteger(result.violations)} of ${formatInteger(result.checked)}`,
        percent(estimate.high, 3),
        ...(hasScenario ? [outageText(result)] : []),
      ]),
    ),
  );
};

/** Lists the patterns' failures, followed by a table of errors and wrong responses. */
export function errorsSection(patterns: readonly PatternResult[]): Markup {
  const rows = patterns.flatMap(({ pattern, errors }) =>
    errors.map(({ load, operation, code, status, count }) => [
      pattern.id,
      load,
      operation,
      code,
      status === 0 ? "none" : String(status),
      formatInteger(count),
    ]),
  );
  const failures = patterns.flatMap(({ pattern, failures }) =>
    failures.map((failure) => `${pattern.id}: ${failure}`),
  );
  if (rows.length === 0 && failures.length === 0)
    return details("Errors: none", paragraph("Every response had the correct status and content."));
  return details(
    "Errors and wrong responses",
    failures.length === 0 ? null : list(failures),
    table(
      null,
      ["Pattern", "Load", "Operation", "Code", numericColumn("Status"), numericColumn("Count")],
      rows,
    ),
  );
}
