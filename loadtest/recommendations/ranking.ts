/** @module Ranks the patterns by reliability. */
import type { PatternId } from "../../shared/patterns.ts";
import {
  type BetterDirection,
  type Estimate,
  isSignificantlyBetter,
  proportion,
} from "../statistics/interval.ts";
import type { PatternResult } from "../statistics/results.ts";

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
