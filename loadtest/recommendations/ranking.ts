/**
 * @module
 * Ranks measured numbers by their intervals.
 *
 * The rank of a candidate is 1 plus the number of candidates that are certainly better: their whole interval is better than
 * its own. So candidates that the measurement cannot tell apart share a rank. The order of the input does not matter.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { type Better, type Estimate, isCertainlyBetter } from "../statistics/interval.ts";

export interface Candidate {
  readonly pattern: PatternId;
  readonly estimate: Estimate;
}

/** Returns the best first. Candidates of equal rank are in the order of their value, then of their id. */
export function rank<One extends Candidate>(
  candidates: readonly One[],
  better: Better,
): (One & { readonly rank: number })[] {
  const sign = better === "higher" ? -1 : 1;
  const ranked = candidates.map((candidate) => ({
    ...candidate,
    rank:
      1 +
      candidates.filter((other) => isCertainlyBetter(other.estimate, candidate.estimate, better))
        .length,
  }));
  return ranked.sort(
    (a, b) =>
      a.rank - b.rank ||
      sign * (a.estimate.value - b.estimate.value) ||
      (a.pattern < b.pattern ? -1 : 1),
  );
}
