/**
 * @module
 * Ranks measurements by their confidence intervals.
 *
 * A candidate's rank is 1 plus the number of candidates whose entire interval is better than its own. Candidates that
 * are statistically indistinguishable therefore share a rank. The order of the input does not matter.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { type Better, type Estimate, isSignificantlyBetter } from "../statistics/interval.ts";

export interface Candidate {
  readonly pattern: PatternId;
  readonly estimate: Estimate;
}

/** Returns the candidates, best first. Candidates of equal rank are sorted by value, then by ID. */
export function rank<Item extends Candidate>(
  candidates: readonly Item[],
  better: Better,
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
