/**
 * @module
 * Ranks a set of members relative to each other, such as a player and their friends.
 */
import type { LeaderboardAccess } from "./context.ts";
import { type Entry, entriesOf } from "./entries.ts";
import type { RankingChoice } from "./open-rankings.ts";
import { runAmong } from "./redis/ranking-scripts.ts";
import { type Ending, type NotReadable, readRanking } from "./resolve-ranking.ts";

export interface Among extends Ending {
  readonly kind: "among";
  /** Best first. The ranks count only the requested members. */
  readonly entries: readonly Entry[];
  /** Members that are not in the ranking, in request order. */
  readonly unknown: readonly string[];
}

/** Accepts at most `RANKS_MAX` members. A member that is listed twice gets one entry. */
export async function rankAmong(
  access: LeaderboardAccess,
  name: string,
  choice: RankingChoice,
  members: readonly string[],
): Promise<Among | NotReadable> {
  const wanted = [...new Set(members)];
  return await readRanking(access, name, choice, {
    send: ({ board, keys, rankingId, day }, timeoutMs) =>
      runAmong(
        access.redis,
        [keys.board, keys.ranking(rankingId), keys.members, keys.metadata],
        [board.text, day, rankingId, 0, ...wanted],
        { timeoutMs },
      ),
    finish(reply, { board, ending }): Among {
      const found = reply.flatMap((one) => one ?? []).sort(byPlace);
      const stretch = {
        total: found.length,
        from: 0,
        better: 0,
        elements: found.map(({ element }) => element),
        storedScores: found.map(({ storedScore }) => storedScore),
        metadata: found.map(({ metadata }) => metadata),
      };
      const unknown = wanted.filter((_, which) => reply[which] === null);
      return { kind: "among", entries: entriesOf(stretch, board), unknown, ...ending };
    },
  });
}

interface Placed {
  /** The element of the sorted set (see `entries.ts`). */
  readonly element: string;
  readonly storedScore: number;
}

/** Compares in sorted-set order: by ascending stored score, then by the bytes of the element. */
export function byPlace(a: Placed, b: Placed): number {
  return a.storedScore - b.storedScore || byBytes(a.element, b.element);
}

/** UTF-8 byte order equals code point order. JavaScript's string order differs from it beyond U+FFFF. */
function byBytes(a: string, b: string): number {
  const [left, right] = [[...a], [...b]];
  const at = left.findIndex((character, i) => character !== right[i]);
  if (at === -1) return left.length - right.length;
  return pointAt(left, at) - pointAt(right, at);
}

function pointAt(characters: readonly string[], at: number): number {
  return characters[at]?.codePointAt(0) ?? -1;
}
