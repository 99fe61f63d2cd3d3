/**
 * @module
 * Recommends a pattern for each use case. If several patterns serve a use case, the measurements decide between them.
 */

import { costRange } from "../../local/cli/costs/docs-table.ts";
import { readRecordedCounts } from "../../local/cli/costs/recorded-counts.ts";
import type { PatternId } from "../../shared/patterns.ts";
import { rateText, timeText } from "../statistics/format.ts";
import type { PatternResult } from "../statistics/results.ts";
import { sustainedText } from "./conclusion-texts.ts";
import type { Conclusions, Measure } from "./conclusions.ts";
import { JOBS, type Job } from "./use-cases.ts";

export interface Advice extends Omit<Job, "patterns"> {
  /** The recommended pattern, or `null` if every pattern for this job failed in this run. */
  readonly take: PatternId | null;
  readonly reason: string;
  /** One value for each column in `figureNames`. */
  readonly figures: readonly string[];
  /** The other patterns for this job, each with a description of how it differs. */
  readonly instead: readonly { readonly pattern: PatternId; readonly difference: string }[];
}

/** Returns the advice for each job, skipping jobs whose patterns were not measured. */
export const buildAdvice = (
  results: readonly PatternResult[],
  conclusions: Conclusions,
): Advice[] =>
  JOBS.flatMap(({ patterns, ...job }): Advice[] => {
    const measured = patterns.flatMap(([id, reason]) =>
      results.filter(({ pattern }) => pattern.id === id).map((one) => ({ ...one, id, reason })),
    );
    if (measured.length === 0) return [];
    const passed = measured.filter(({ failures }) => failures.length === 0);
    const [take, ...others] = passed.toSorted(
      (a, b) => findDifferences(a, b, conclusions)[0]?.sign ?? 0,
    );
    if (take === undefined) {
      const reason = `${measured.map(({ id }) => id).join(" and ")} failed in this run.`;
      return [{ ...job, take: null, reason, figures: ["–", "–", "–"], instead: [] }];
    }
    const instead = others.map((other) => {
      const words = findDifferences(other, take, conclusions).map(({ word }) => word);
      // Omit sentences that also appear in the reason for the recommended pattern.
      const uniqueSentences = other.reason
        .split(/(?<=\.) /)
        .filter((one) => !take.reason.includes(one));
      const difference = [
        `${words.join(", ") || "no clear difference"} in this run.`,
        ...uniqueSentences,
      ].join(" ");
      return { pattern: other.id, difference };
    });
    const figures = formatFigures(take, conclusions);
    return [{ ...job, take: take.id, reason: take.reason, figures, instead }];
  });

type IsBetter = (a: PatternResult, b: PatternResult, conclusions: Conclusions) => boolean;

/** Compares a figure that has no interval. The lower value is better if the other is over `factor` times as high. */
const isLowerBy =
  (factor: number, getValue: (result: PatternResult) => number | null): IsBetter =>
  (a, b) => {
    const [valueA, valueB] = [getValue(a), getValue(b)];
    return valueA !== null && valueB !== null && valueA * factor < valueB;
  };

const isBetterBy =
  (measure: Measure): IsBetter =>
  (a, b, conclusions) =>
    conclusions
      .standing(measure)
      .pairs.some(({ better, worse }) => better === a.pattern.id && worse === b.pattern.id);

/** Comparison criteria, most important first. */
const CRITERIA: readonly [better: string, worse: string, IsBetter][] = [
  ["shorter outages", "longer outages", isBetterBy("outage")],
  ["faster", "slower", isBetterBy("mean")],
  ["cheaper", "more expensive", isLowerBy(1.1, ({ usdPerMillion }) => usdPerMillion)],
];

/** Lists the criteria on which `a` is clearly better (-1) or worse (1) than `b`. */
const findDifferences = (a: PatternResult, b: PatternResult, conclusions: Conclusions) =>
  CRITERIA.flatMap(([better, worse, isBetter]) => {
    if (isBetter(a, b, conclusions)) return [{ sign: -1, word: better }];
    return isBetter(b, a, conclusions) ? [{ sign: 1, word: worse }] : [];
  });

export const figureNames = ({ hasSustained }: Conclusions): string[] => [
  "1 caller",
  hasSustained ? "Sustained" : "Peak",
  "Price range",
];

/**
 * Mean response time, the sustained rate, and the range of prices in `docs/costs.md`. A run without sustained rates
 * shows the peak throughput instead. An untrustworthy run marks the time as approximate, and withholds the rate.
 */
function formatFigures(
  result: PatternResult,
  { hasSustained, isTrustworthy }: Conclusions,
): string[] {
  const [light] = result.response;
  const peak = result.capacity?.perSecond ? rateText(result.capacity.perSecond.value) : "–";
  const rate = hasSustained ? sustainedText(result) : peak;
  return [
    light === undefined ? "–" : `${isTrustworthy ? "" : "~"}${timeText(light.meanMs.value)}`,
    isTrustworthy ? rate : "–",
    costRange(readRecordedCounts()[result.pattern.id] ?? {}),
  ];
}
