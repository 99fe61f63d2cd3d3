/**
 * @module
 * Ranks the patterns for five needs, and by reliability. A ranking is not a recommendation; `advice.ts` makes those.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { rateText, timeText } from "../statistics/format.ts";
import {
  type BetterDirection,
  type Estimate,
  isSignificantlyBetter,
  proportion,
} from "../statistics/interval.ts";
import type { PatternResult } from "../statistics/results.ts";

interface Measure {
  readonly name: string;
  readonly better: "higher" | "lower";
  readonly of: (result: PatternResult) => Estimate | null | undefined;
}

const MEAN: Measure = { name: "mean", better: "lower", of: ({ response }) => response[0]?.meanMs };
const P99: Measure = { name: "P99", better: "lower", of: ({ response }) => response[0]?.p99Ms };
const CAPACITY: Measure = {
  name: "capacity",
  better: "higher",
  of: ({ capacity }) => capacity?.perSecond,
};

/** The needs, each with the metric that ranks the patterns. If `among` is given, only those patterns meet the need. */
const NEEDS: readonly [title: string, advice: string, Measure, among?: readonly PatternId[]][] = [
  [
    "Consistency first",
    "These two keep each key linearizable when a database is lost. To change several keys together, use a transaction in Postgres.",
    MEAN,
    ["coordinator-ring", "quorum-consistency"],
  ],
  ["Throughput", "Batching and caching help more than switching patterns.", CAPACITY],
  [
    "Response time",
    "Run the Worker near its databases. In production, round trips account for most of the latency.",
    MEAN,
  ],
  [
    "Large volume",
    "Try a larger database first. Beyond that, these two scale by adding databases.",
    CAPACITY,
    ["sharding-replica", "coordinator-ring"],
  ],
  [
    "Real time",
    "A waiting client gets messages immediately, and ranks are current after each submit. For a chat or a shared document, use a Durable Object with WebSockets.",
    P99,
    ["line-streams", "leaderboard"],
  ],
];

/**
 * Maximum number of patterns listed for a need. If there are more candidates and the best is not significantly better
 * than any of them, none is listed.
 */
const LISTED_PATTERNS_MAX = 3;

export interface Need {
  readonly title: string;
  readonly advice: string;
  /** Name of the metric, such as `capacity`. */
  readonly measure: string;
  /** The best patterns in order, with values such as `3.1 ms`. Empty if there is too little data or no clear winner. */
  readonly best: readonly { readonly pattern: PatternId; readonly number: string }[];
}

/** Ranks the patterns for each need, excluding patterns that failed. */
export const rankNeeds = (results: readonly PatternResult[]): Need[] =>
  NEEDS.map(([title, advice, { name, better, of }, among]) => {
    const candidates = results.flatMap((result) => {
      const [pattern, estimate] = [result.pattern.id, of(result)];
      const isCandidate = result.failures.length === 0 && (among?.includes(pattern) ?? true);
      return isCandidate && estimate ? [{ pattern, estimate }] : [];
    });
    const sign = better === "higher" ? -1 : 1;
    const sorted = candidates.toSorted((a, b) => sign * (a.estimate.value - b.estimate.value));
    const hasClearWinner =
      sorted.length <= LISTED_PATTERNS_MAX ||
      sorted.some(({ estimate }) =>
        isSignificantlyBetter(sorted[0]?.estimate ?? estimate, estimate, better),
      );
    const text = better === "higher" ? rateText : timeText;
    const best = sorted
      .slice(0, hasClearWinner ? LISTED_PATTERNS_MAX : 0)
      .map(({ pattern, estimate }) => ({ pattern, number: text(estimate.value) }));
    return { title, advice, measure: name, best };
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
