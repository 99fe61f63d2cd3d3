/**
 * @module
 * Converts consecutive elements of a sorted set into ranked entries.
 *
 * With `tie: "member"`, an element is the member itself. Otherwise it is `<place>:<member>`. The place is a tiebreaker
 * for equal scores: a 16-digit sequence number that is assigned when the score changes. A hash stores each member's
 * place. Resubmitting an unchanged score keeps its place.
 *
 * An ordinal rank is the entry's position. A competition rank (1, 2, 2, 4) is one more than the number of strictly
 * better scores. A dense rank (1, 2, 2, 3) counts only distinct better scores. The first of several tied entries may be
 * on an earlier page, so the store counts the better scores.
 */
import type { Board } from "./board-config.ts";
import { flipForOrder } from "./score-encoding.ts";

export interface RankingEntry {
  /** 1-based. */
  readonly rank: number;
  readonly member: string;
  readonly score: number;
  /** JSON text, or null if the member has no metadata. */
  readonly metadata: string | null;
}

/** Consecutive entries of one ranking, best first. */
export interface RankingSlice {
  /** Number of entries in the whole ranking. */
  readonly total: number;
  /** 0-based position of the first entry. */
  readonly from: number;
  /** Number of entries or scores that rank above the first entry, which is its rank minus 1. */
  readonly better: number;
  readonly elements: readonly string[];
  readonly storedScores: readonly number[];
  readonly metadata: readonly (string | null)[];
}

/** Length of an element's tiebreaker prefix: 16 digits and a colon. */
const TIEBREAKER_LENGTH = 17;

export function toEntries(
  { from, better, elements, storedScores, metadata }: RankingSlice,
  board: Pick<Board, "order" | "tie" | "rankMode">,
): RankingEntry[] {
  const prefixLength = board.tie === "member" ? 0 : TIEBREAKER_LENGTH;
  let rank = better + 1;
  return elements.map((element, i) => {
    const storedScore = storedScores[i] ?? 0;
    const isTied = i > 0 && storedScore === storedScores[i - 1];
    if (board.rankMode === "ordinal") rank = from + i + 1;
    else if (i > 0 && !isTied) rank = board.rankMode === "dense" ? rank + 1 : from + i + 1;
    return {
      rank,
      member: element.slice(prefixLength),
      score: flipForOrder(storedScore, board.order),
      metadata: metadata[i] ?? null,
    };
  });
}
