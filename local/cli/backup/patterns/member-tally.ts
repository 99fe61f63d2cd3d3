/**
 * @module
 * Decides when an export has read all of a ranking.
 *
 * A member whose score improves can move past the cursor and be missed, so the distinct members are counted and compared
 * with the ranking's total. A ranking with several pages is read at least twice, because the total does not show that
 * one member has left if another has joined.
 *
 * While members keep joining or leaving, the counts never agree. But an export need not have those members, and any
 * other is missing only if it has crossed the cursor in every pass. So the last pass fails only if all passes together
 * have found fewer members than the ranking had at its smallest.
 */
import { hash52 } from "../resume-check.ts";

/** How often one run of an export reads a ranking. */
export const PASSES_MAX = 5;

interface TalliedPage {
  readonly members: readonly string[];
  /** The size of the whole ranking when this page was read. */
  readonly total: number;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

/** Counts a page, and returns whether to read on. After the last page, `continue` starts another pass. */
export type MemberTally = (page: TalliedPage) => "continue" | "complete" | "incomplete";

export function createMemberTally(): MemberTally {
  /** Hashes, because a ranking can have a million members. */
  const seen = new Set<number>();
  const everSeen = new Set<number>();
  let passes = 0;
  let lastTotal = 0;
  let lowestTotal = Infinity;
  return ({ members, total, isFirst, isLast }) => {
    if (isFirst && isLast) return "complete";
    // A member who has been removed must not make up for one who was missed.
    if (total < lastTotal) seen.clear();
    lastTotal = total;
    lowestTotal = Math.min(lowestTotal, total);
    for (const hash of members.map(hash52)) {
      seen.add(hash);
      everSeen.add(hash);
    }
    if (isLast) passes += 1;
    if (passes >= 2 && seen.size >= total) return "complete";
    if (passes < PASSES_MAX) return "continue";
    return everSeen.size >= lowestTotal ? "complete" : "incomplete";
  };
}
