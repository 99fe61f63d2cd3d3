/**
 * @module
 * Decides when an export has read all of a ranking.
 *
 * A member whose score improves can move past the cursor and be missed, so the distinct members are counted and compared
 * with the ranking's total. A ranking with several pages is read at least twice, because the total does not show that
 * one member has left if another has joined.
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
  let passes = 0;
  let lastTotal = 0;
  return ({ members, total, isFirst, isLast }) => {
    if (isFirst && isLast) return "complete";
    // A member who has been removed must not make up for one who was missed.
    if (total < lastTotal) seen.clear();
    lastTotal = total;
    for (const member of members) seen.add(hash52(member));
    if (isLast) passes += 1;
    if (passes >= 2 && seen.size >= total) return "complete";
    return passes < PASSES_MAX ? "continue" : "incomplete";
  };
}
