/**
 * @module
 * Ranks a set of members relative to each other, such as a player and their friends.
 */
import type { LeaderboardContext } from "./context.ts";
import { type RankingEntry, toEntries } from "./entries.ts";
import type { RankingChoice } from "./open-rankings.ts";
import { runAmong } from "./redis/ranking-scripts.ts";
import { type NotReadable, type PeriodEnd, readRanking } from "./resolve-ranking.ts";

export interface RelativeRanking extends PeriodEnd {
  readonly kind: "among";
  /** Best first. The ranks count only the requested members. */
  readonly entries: readonly RankingEntry[];
  /** Members that are not in the ranking, in request order. */
  readonly unknown: readonly string[];
}

/** Accepts at most `RANKS_MAX` members. A member that is listed twice gets one entry. */
export async function rankAmong(
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  members: readonly string[],
): Promise<RelativeRanking | NotReadable> {
  const distinctMembers = [...new Set(members)];
  return await readRanking(context, name, choice, {
    send: ({ board, keys, rankingId, day }, timeoutMs) =>
      runAmong(
        context.redis,
        [keys.board, keys.ranking(rankingId), keys.members, keys.metadata],
        [board.text, day, rankingId, 0, ...distinctMembers],
        { timeoutMs },
      ),
    finish(reply, { board, ending }): RelativeRanking {
      const found = reply.flatMap((member) => member ?? []).sort(compareElements);
      const slice = {
        total: found.length,
        from: 0,
        better: 0,
        elements: found.map(({ element }) => element),
        storedScores: found.map(({ storedScore }) => storedScore),
        metadata: found.map(({ metadata }) => metadata),
      };
      const unknown = distinctMembers.filter((_, index) => reply[index] === null);
      return { kind: "among", entries: toEntries(slice, board), unknown, ...ending };
    },
  });
}

interface SortedSetElement {
  /** The element of the sorted set (see `entries.ts`). */
  readonly element: string;
  readonly storedScore: number;
}

/** Compares in sorted-set order: by ascending stored score, then by the bytes of the element. */
export function compareElements(a: SortedSetElement, b: SortedSetElement): number {
  return a.storedScore - b.storedScore || compareBytes(a.element, b.element);
}

/** UTF-8 byte order equals code point order. JavaScript's string order differs from it beyond U+FFFF. */
function compareBytes(a: string, b: string): number {
  const [left, right] = [[...a], [...b]];
  const at = left.findIndex((character, i) => character !== right[i]);
  if (at === -1) return left.length - right.length;
  return pointAt(left, at) - pointAt(right, at);
}

function pointAt(characters: readonly string[], at: number): number {
  return characters[at]?.codePointAt(0) ?? -1;
}
