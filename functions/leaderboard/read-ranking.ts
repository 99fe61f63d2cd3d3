/**
 * @module
 * Reads a ranking. Each call runs one script, so its result is a consistent snapshot.
 */
import type { LeaderboardAccess } from "./context.ts";
import { type Entry, entriesOf, type Stretch } from "./entries.ts";
import { type Cursor, encodeCursor } from "./http/cursor.ts";
import type { RankingChoice } from "./open-rankings.ts";
import { runAround, runPage, runRanks } from "./redis/ranking-scripts.ts";
import { type Ending, type NotReadable, readRanking, type Target } from "./resolve-ranking.ts";
import { mirrored } from "./score-encoding.ts";

/** Maximum number of entries in a response. */
export const PAGE_ENTRIES_MAX = 1_000;

/** The largest radius whose `2 * radius + 1` entries fit into one page. */
export const RADIUS_MAX = 499;

export const RANKS_MAX = 100;

export interface Page extends Ending {
  readonly kind: "page";
  readonly entries: readonly Entry[];
  readonly total: number;
  /** Cursor for the next page, or null on the last page. */
  readonly cursor: string | null;
}

export interface RankOf {
  readonly member: string;
  readonly rank: number | null;
  readonly score: number | null;
}

export interface Ranks extends Ending {
  readonly kind: "ranks";
  readonly entries: readonly RankOf[];
}

export interface NoSuchMember {
  readonly kind: "no_such_member";
}

/** The cursor belongs to another board or window, to a period that has ended, or to the board before a reset. */
export interface StaleCursor {
  readonly kind: "stale_cursor";
}

/** Reads the top entries, or the entries after a cursor. */
export async function readTop(
  access: LeaderboardAccess,
  name: string,
  choice: RankingChoice,
  { limit, cursor }: { readonly limit: number; readonly cursor: Cursor | null },
): Promise<Page | StaleCursor | NotReadable> {
  const start = cursor === null ? 0 : { storedScore: cursor.storedScore, element: cursor.element };
  return await readRanking(access, name, choice, {
    send: (target, timeoutMs) => page(access, target, { start, limit, timeoutMs }),
    finish(stretch, target): Page | StaleCursor {
      const isForeign =
        cursor !== null &&
        (cursor.revision !== target.board.revision || cursor.rankingId !== target.rankingId);
      return isForeign ? { kind: "stale_cursor" } : pageOf(stretch, target);
    },
  });
}

/** Reads the entries in a range of positions, which is 1-based and inclusive. */
export async function readRange(
  access: LeaderboardAccess,
  name: string,
  choice: RankingChoice,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<Page | NotReadable> {
  return await readRanking(access, name, choice, {
    send: (target, timeoutMs) =>
      page(access, target, { start: from - 1, limit: to - from + 1, timeoutMs }),
    finish: pageOf,
  });
}

/**
 * Reads a member's entry with `radius` neighbours on each side. Near the top or bottom of the ranking the other side
 * gets more, so that the result has `2 * radius + 1` entries if the ranking is large enough.
 */
export async function readAround(
  access: LeaderboardAccess,
  name: string,
  choice: RankingChoice,
  { member, radius }: { readonly member: string; readonly radius: number },
): Promise<Page | NoSuchMember | NotReadable> {
  return await readRanking(access, name, choice, {
    send: ({ board, keys, rankingId, day }, timeoutMs) =>
      runAround(
        access.redis,
        [keys.board, keys.ranking(rankingId), keys.metadata, keys.members, keys.scores(rankingId)],
        [board.text, day, rankingId, member, radius],
        { timeoutMs },
      ),
    finish: (stretch, target): Page | NoSuchMember =>
      stretch === null ? { kind: "no_such_member" } : pageOf(stretch, target),
  });
}

export interface Rank extends Ending {
  readonly kind: "rank";
  readonly rank: number;
  readonly score: number;
  /** Number of entries in the ranking. */
  readonly total: number;
}

/** Reads one member's rank and score. */
export async function readRank(
  access: LeaderboardAccess,
  name: string,
  choice: RankingChoice,
  member: string,
): Promise<Rank | NoSuchMember | NotReadable> {
  return await readRanking(access, name, choice, {
    send: (target, timeoutMs) =>
      ranks(access, target, { members: [member], countsEntries: 1, timeoutMs }),
    finish({ found: [found = null], total }, { board, ending }): Rank | NoSuchMember {
      if (found === null) return { kind: "no_such_member" };
      const score = mirrored(found.storedScore, board.order);
      return { kind: "rank", rank: found.rank, score, total: total ?? 0, ...ending };
    },
  });
}

/**
 * Reads the ranks of at most `RANKS_MAX` members, in request order. The rank is null for a member that is not in the
 * ranking.
 */
export async function readRanks(
  access: LeaderboardAccess,
  name: string,
  choice: RankingChoice,
  members: readonly string[],
): Promise<Ranks | NotReadable> {
  return await readRanking(access, name, choice, {
    send: (target, timeoutMs) => ranks(access, target, { members, countsEntries: 0, timeoutMs }),
    finish(reply, { board, ending }): Ranks {
      const entries = members.map((member, i) => {
        const found = reply.found[i] ?? null;
        if (found === null) return { member, rank: null, score: null };
        return { member, rank: found.rank, score: mirrored(found.storedScore, board.order) };
      });
      return { kind: "ranks", entries, ...ending };
    },
  });
}

interface RanksCall {
  readonly members: readonly string[];
  readonly countsEntries: 0 | 1;
  readonly timeoutMs: number;
}

function ranks(
  access: LeaderboardAccess,
  { board, keys, rankingId, day }: Target,
  { members, countsEntries, timeoutMs }: RanksCall,
) {
  return runRanks(
    access.redis,
    [keys.board, keys.ranking(rankingId), keys.members, keys.scores(rankingId)],
    [board.text, day, rankingId, countsEntries, ...members],
    { timeoutMs },
  );
}

function page(
  access: LeaderboardAccess,
  target: Target,
  {
    start,
    limit,
    timeoutMs,
  }: {
    /** A 0-based position, or the last entry of the previous page. */
    readonly start: number | Pick<Cursor, "storedScore" | "element">;
    readonly limit: number;
    readonly timeoutMs: number;
  },
) {
  const { board, keys, rankingId, day } = target;
  const place =
    typeof start === "number"
      ? ([start, "", ""] as const)
      : (["", start.storedScore, start.element] as const);
  return runPage(
    access.redis,
    [keys.board, keys.ranking(rankingId), keys.metadata, keys.scores(rankingId)],
    [board.text, day, limit, ...place],
    { timeoutMs },
  );
}

function pageOf(stretch: Stretch, { board, rankingId, ending }: Target): Page {
  const { total, from, elements, storedScores } = stretch;
  const element = elements.at(-1);
  const storedScore = storedScores.at(-1);
  const isEnd =
    element === undefined || storedScore === undefined || from + elements.length >= total;
  return {
    kind: "page",
    entries: entriesOf(stretch, board),
    total,
    ...ending,
    cursor: isEnd
      ? null
      : encodeCursor({ revision: board.revision, rankingId, storedScore, element }),
  };
}
