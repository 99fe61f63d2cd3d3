/**
 * @module
 * Ranks the patterns for five needs, and by reliability. A ranking is not a recommendation; `advice.ts` makes those.
 */
import type { PatternId } from "../../shared/patterns.ts";
import {
  type BetterDirection,
  type Estimate,
  isSignificantlyBetter,
  proportion,
} from "../statistics/interval.ts";
import type { PatternResult } from "../statistics/results.ts";
import { formatMeasure } from "./conclusion-texts.ts";
import type { Conclusions } from "./conclusions.ts";
import { REPLICATED_PATTERNS } from "./use-cases.ts";

const MEASURE_NAMES = { mean: "mean", p99: "P99", capacity: "peak throughput" } as const;

/** The needs, each with the metric that ranks the patterns. If `among` is given, only those patterns meet the need. */
const NEEDS: readonly [
  title: string,
  advice: string,
  keyof typeof MEASURE_NAMES,
  among?: readonly PatternId[],
][] = [
  [
    "Consistency first",
    "These two keep each key linearizable when a database is lost. To change several keys together, use a transaction in Postgres.",
    "mean",
    REPLICATED_PATTERNS,
  ],
  [
    "Throughput",
    "Each pattern runs its own workload, so compare only those that do your job.",
    "capacity",
  ],
  [
    "Response time",
    "Run the Worker near its databases: each round trip adds their distance to these times.",
    "mean",
  ],
  [
    "Large volume",
    "Try a larger database first. Beyond that, these two scale by adding databases.",
    "capacity",
    ["sharding-replica", "coordinator-ring"],
  ],
  [
    "Real time",
    "A waiting client gets messages immediately, and ranks are current after each submit. For a chat or a shared document, use a Durable Object with WebSockets.",
    "p99",
    ["line-streams", "leaderboard"],
  ],
];

/** If more patterns than this are compared and all are tied, none is listed. */
const LISTED_PATTERNS_MAX = 3;

export interface Need {
  readonly title: string;
  readonly advice: string;
  /** Name of the metric, such as `peak throughput`. */
  readonly measure: string;
  readonly isMeasured: boolean;
  /** The winner, or the patterns that are tied for first place, with values such as `3.1 ms`. */
  readonly best: readonly { readonly pattern: PatternId; readonly number: string }[];
}

export const rankNeeds = (conclusions: Conclusions): Need[] =>
  NEEDS.map(([title, advice, measure, among]) => {
    const { best, pairs } = conclusions.standing(measure, among);
    const canListTie = conclusions.isTrustworthy && best.length <= LISTED_PATTERNS_MAX;
    const listed = pairs.length > 0 || canListTie ? best : [];
    return {
      title,
      advice,
      measure: MEASURE_NAMES[measure],
      isMeasured: best.length > 0,
      best: listed.map(({ pattern, estimate }) => ({
        pattern,
        number: `${conclusions.isTrustworthy ? "" : "~"}${formatMeasure(measure, estimate.value)}`,
      })),
    };
  });

/** Ranks the patterns by their fraction of wrong responses and failed checks, most reliable first. */
export const rankReliability = (results: readonly PatternResult[]) =>
  rank(
    results.map((result) => ({
      result,
      pattern: result.pattern.id,
      estimate: proportion(
        result.wrongAnswers + result.violations,
        result.answers + result.checked,
      ),
    })),
    "lower",
  );

export interface Candidate {
  readonly pattern: PatternId;
  readonly estimate: Estimate;
}

/**
 * Ranks candidates by their confidence intervals, and returns them best first.
 *
 * A candidate's rank is 1 plus the number of candidates whose entire interval is better than its own, so candidates
 * that are statistically indistinguishable share a rank. Those are sorted by value and then by ID, which makes the
 * result independent of the input order.
 */
export function rank<Item extends Candidate>(
  candidates: readonly Item[],
  better: BetterDirection,
): (Item & { readonly rank: number })[] {
  const sign = better === "higher" ? -1 : 1;
  const ranked = candidates.map((candidate) => ({
    ...candidate,
    rank:
      1 +
      candidates.filter((other) =>
        isSignificantlyBetter(other.estimate, candidate.estimate, better),
      ).length,
  }));
  return ranked.sort(
    (a, b) =>
      a.rank - b.rank ||
      sign * (a.estimate.value - b.estimate.value) ||
      (a.pattern < b.pattern ? -1 : 1),
  );
}
