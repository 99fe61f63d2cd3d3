/**
 * @module
 * Turns consecutive elements of a sorted set into entries with ranks.
 *
 * An element of the sorted set is the member itself with `tie: "member"`. Else it is its place, a colon and the member:
 * the place has 16 digits and counts the changes on the board, so that equal scores are ordered by it. A hash remembers
 * the place of each member. A score that is sent again unchanged keeps its place.
 *
 * Ordinal ranks are positions. A competition rank (1, 2, 2, 4) is one more than the number of strictly better scores.
 * A dense rank (1, 2, 2, 3) counts each of them once.
 * The first of several equal entries may be on an earlier page, so the store counts the better ones.
 */
import type { Board } from "./board-config.ts";
import { mirrored } from "./score-encoding.ts";

export interface Entry {
  /** From 1. */
  readonly rank: number;
  readonly member: string;
  readonly score: number;
  /** JSON text; null when there is none. */
  readonly metadata: string | null;
}

/** Consecutive entries of one ranking, best first. */
export interface Stretch {
  /** Entries in the whole ranking. */
  readonly total: number;
  /** Position of the first entry, from 0. */
  readonly from: number;
  /** How many entries or scores count as better than the first: one less than its rank. */
  readonly better: number;
  readonly elements: readonly string[];
  readonly storedScores: readonly number[];
  readonly metadata: readonly (string | null)[];
}

/** 16 digits and a colon. */
const PLACE_CHARACTERS = 17;

function placeCharacters({ tie }: Pick<Board, "tie">): number {
  return tie === "member" ? 0 : PLACE_CHARACTERS;
}

export function entriesOf(
  { from, better, elements, storedScores, metadata }: Stretch,
  board: Pick<Board, "order" | "tie" | "rankMode">,
): Entry[] {
  const skip = placeCharacters(board);
  let rank = better + 1;
  return elements.map((element, i) => {
    const stored = storedScores[i] ?? 0;
    const isTied = i > 0 && stored === storedScores[i - 1];
    if (board.rankMode === "ordinal") rank = from + i + 1;
    else if (i > 0 && !isTied) rank = board.rankMode === "dense" ? rank + 1 : from + i + 1;
    return {
      rank,
      member: element.slice(skip),
      score: mirrored(stored, board.order),
      metadata: metadata[i] ?? null,
    };
  });
}
