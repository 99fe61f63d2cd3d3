/**
 * @module
 * Reads a ranking. Each call runs one script, so its result is a consistent snapshot.
 */
import type { LeaderboardContext } from "./context.ts";
import { type RankingEntry, type RankingSlice, toEntries } from "./entries.ts";
import { type Cursor, encodeCursor } from "./http/cursor.ts";
import type { RankingChoice } from "./open-rankings.ts";
import { runAround, runPage, runRankAmong, runRanks } from "./redis/ranking-scripts.ts";
import {
  type PeriodEnd,
  type RankingNotFound,
  type ResolvedRanking,
  readRanking,
} from "./resolve-ranking.ts";
import { flipForOrder } from "./score-encoding.ts";

/** Maximum number of entries in a response. */
export const PAGE_ENTRIES_MAX = 1_000;

/** The largest radius whose `2 * radius + 1` entries fit into one page. */
export const RADIUS_MAX = 499;

export const RANKS_MAX = 100;

export interface Page extends PeriodEnd {
  readonly kind: "page";
  readonly entries: readonly RankingEntry[];
  readonly total: number;
  /** Cursor for the next page, or null on the last page. */
  readonly cursor: string | null;
}

export interface MemberRank {
  readonly member: string;
  readonly rank: number | null;
  readonly score: number | null;
}

export interface Ranks extends PeriodEnd {
  readonly kind: "ranks";
  readonly entries: readonly MemberRank[];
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
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  { limit, cursor }: { readonly limit: number; readonly cursor: Cursor | null },
): Promise<Page | StaleCursor | RankingNotFound> {
  const start = cursor === null ? 0 : { storedScore: cursor.storedScore, element: cursor.element };
  return await readRanking(context, name, choice, {
    send: (target, timeoutMs) => fetchPage(context, target, { start, limit, timeoutMs }),
    finish(slice, target): Page | StaleCursor {
      const isStale =
        cursor !== null &&
        (cursor.revision !== target.board.revision || cursor.rankingId !== target.rankingId);
      return isStale ? { kind: "stale_cursor" } : toPage(slice, target);
    },
  });
}

/** Reads the entries in a range of positions, which is 1-based and inclusive. */
export async function readRange(
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<Page | RankingNotFound> {
  return await readRanking(context, name, choice, {
    send: (target, timeoutMs) =>
      fetchPage(context, target, { start: from - 1, limit: to - from + 1, timeoutMs }),
    finish: toPage,
  });
}

/**
 * Reads a member's entry with `radius` neighbours on each side. Near the top or bottom of the ranking the other side
 * gets more, so that the result has `2 * radius + 1` entries if the ranking is large enough.
 */
export async function readAround(
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  { member, radius }: { readonly member: string; readonly radius: number },
): Promise<Page | NoSuchMember | RankingNotFound> {
  return await readRanking(context, name, choice, {
    send: ({ board, keys, rankingId, day }, timeoutMs) =>
      runAround(
        context.redis,
        [
          keys.board,
          keys.ranking(rankingId),
          keys.metadata,
          keys.members,
          keys.scores(rankingId),
          keys.metadataOf(rankingId),
        ],
        [board.text, day, rankingId, member, radius],
        { timeoutMs },
      ),
    finish: (slice, target): Page | NoSuchMember =>
      slice === null ? { kind: "no_such_member" } : toPage(slice, target),
  });
}

export interface Rank extends PeriodEnd {
  readonly kind: "rank";
  readonly rank: number;
  readonly score: number;
  /** Number of entries in the ranking. */
  readonly total: number;
}

/** Reads one member's rank and score. */
export async function readRank(
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  member: string,
): Promise<Rank | NoSuchMember | RankingNotFound> {
  return await readRanking(context, name, choice, {
    send: (target, timeoutMs) =>
      fetchRanks(context, target, { members: [member], countsEntries: 1, timeoutMs }),
    finish({ found: [found = null], total }, { board, ending }): Rank | NoSuchMember {
      if (found === null) return { kind: "no_such_member" };
      const score = flipForOrder(found.storedScore, board.order);
      return { kind: "rank", rank: found.rank, score, total: total ?? 0, ...ending };
    },
  });
}

/**
 * Reads the ranks of at most `RANKS_MAX` members, in request order. The rank is null for a member that is not in the
 * ranking.
 */
export async function readRanks(
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  members: readonly string[],
): Promise<Ranks | RankingNotFound> {
  return await readRanking(context, name, choice, {
    send: (target, timeoutMs) =>
      fetchRanks(context, target, { members, countsEntries: 0, timeoutMs }),
    finish(reply, { board, ending }): Ranks {
      const entries = members.map((member, i) => {
        const found = reply.found[i] ?? null;
        if (found === null) return { member, rank: null, score: null };
        return { member, rank: found.rank, score: flipForOrder(found.storedScore, board.order) };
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

function fetchRanks(
  context: LeaderboardContext,
  { board, keys, rankingId, day }: ResolvedRanking,
  { members, countsEntries, timeoutMs }: RanksCall,
) {
  return runRanks(
    context.redis,
    [keys.board, keys.ranking(rankingId), keys.members, keys.scores(rankingId)],
    [board.text, day, rankingId, countsEntries, ...members],
    { timeoutMs },
  );
}

function fetchPage(
  context: LeaderboardContext,
  target: ResolvedRanking,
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
  const startArgs =
    typeof start === "number"
      ? ([start, "", ""] as const)
      : (["", start.storedScore, start.element] as const);
  return runPage(
    context.redis,
    [
      keys.board,
      keys.ranking(rankingId),
      keys.metadata,
      keys.scores(rankingId),
      keys.metadataOf(rankingId),
    ],
    [board.text, day, limit, ...startArgs],
    { timeoutMs },
  );
}

function toPage(slice: RankingSlice, { board, rankingId, ending }: ResolvedRanking): Page {
  const { total, from, elements, storedScores } = slice;
  const element = elements.at(-1);
  const storedScore = storedScores.at(-1);
  const isLastPage =
    element === undefined || storedScore === undefined || from + elements.length >= total;
  return {
    kind: "page",
    entries: toEntries(slice, board),
    total,
    ...ending,
    cursor: isLastPage
      ? null
      : encodeCursor({ revision: board.revision, rankingId, storedScore, element }),
  };
}

export interface RelativeRanking extends PeriodEnd {
  readonly kind: "among";
  /** Best first. The ranks count only the requested members. */
  readonly entries: readonly RankingEntry[];
  /** Members that are not in the ranking, in request order. */
  readonly unknown: readonly string[];
}

/**
 * Ranks at most `RANKS_MAX` members relative to each other, such as a player and their friends. A member that is listed
 * twice gets one entry.
 */
export async function rankAmong(
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  members: readonly string[],
): Promise<RelativeRanking | RankingNotFound> {
  const distinctMembers = [...new Set(members)];
  return await readRanking(context, name, choice, {
    send: ({ board, keys, rankingId, day }, timeoutMs) =>
      runRankAmong(
        context.redis,
        [
          keys.board,
          keys.ranking(rankingId),
          keys.members,
          keys.metadata,
          keys.metadataOf(rankingId),
        ],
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
  const position = left.findIndex((character, i) => character !== right[i]);
  if (position === -1) return left.length - right.length;
  return getCodePoint(left, position) - getCodePoint(right, position);
}

function getCodePoint(characters: readonly string[], position: number): number {
  return characters[position]?.codePointAt(0) ?? -1;
}
