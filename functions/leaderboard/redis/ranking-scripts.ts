import { withClock } from "../../../shared/redis/clock.ts";
import type { RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { type Board, parseBoard } from "../board-config.ts";
import type { RankingSlice } from "../entries.ts";
import { isScore } from "../score-encoding.ts";
import aroundSource from "./around.lua";
import { type Correction, decodeCorrection } from "./corrections.ts";
import memberScoresSource from "./member-scores.lua";
import pageSource from "./page.lua";
import amongSource from "./rank-among.lua";
import ranksSource from "./ranks.lua";
import readBoardSource from "./read-board.lua";
import readMetadataSource from "./read-metadata.lua";

/**
 * The arguments that a script checks before it reads: the text of the cached or guessed board, and the current day
 * (empty for the all-time ranking).
 */
type GuardArgs = [board: string, day: string];

export interface ReadResult<Reply> {
  readonly kind: "read";
  readonly reply: Reply;
  /**
   * Set if the script was called with a guessed board: the actual board, and the store's time if the script checked the
   * day.
   */
  readonly adopted?: { readonly board: Board; readonly storeNowMs: number };
}

/** Reads entries starting at a position, or after a given entry if `position` is empty. */
export const runPage = defineScript<
  [board: string, ranking: string, metadata: string, scores: string, ownMetadata: string],
  [...GuardArgs, limit: number, position: number | "", storedScore: number | "", element: string],
  ReadResult<RankingSlice> | Correction
>(withClock(readBoardSource, readMetadataSource, pageSource), (reply) =>
  decodeRead(reply, decodeSlice),
);

/** Reads a member's entry and its neighbours. The reply is null if the member is not in the ranking. */
export const runAround = defineScript<
  [
    board: string,
    ranking: string,
    metadata: string,
    members: string,
    scores: string,
    ownMetadata: string,
  ],
  [...GuardArgs, rankingId: string, member: string, radius: number],
  ReadResult<RankingSlice | null> | Correction
>(withClock(readBoardSource, readMetadataSource, aroundSource), (reply) =>
  decodeRead(reply, (fields) => (fields[0] === "no_such_member" ? null : decodeSlice(fields))),
);

/** The arguments of `member-scores.lua`. */
type MemberScoresArgs = [
  ...GuardArgs,
  rankingId: string,
  countsEntries: 0 | 1,
  ...members: string[],
];

export interface FoundRanks {
  /** In request order. */
  readonly found: readonly ({ readonly rank: number; readonly storedScore: number } | null)[];
  /** Null unless `countsEntries` was set. */
  readonly total: number | null;
}

/** Reads the rank and score of each member. */
export const runRanks = defineScript<
  [board: string, ranking: string, members: string, scores: string],
  MemberScoresArgs,
  ReadResult<FoundRanks> | Correction
>(withClock(readBoardSource, memberScoresSource, ranksSource), (reply) =>
  decodeRead(reply, ([kind, flat, total]) => {
    if (kind !== "ranks") throw new MalformedReply();
    const found = pairs(list(flat)).map(([rank, score]) =>
      rank === null ? null : { rank: integer(rank), storedScore: decodeStoredScore(score) },
    );
    return { found, total: nullable(total, integer) };
  }),
);

interface FoundMember {
  readonly element: string;
  readonly storedScore: number;
  readonly metadata: string | null;
}

/** Reads each member's entry in request order, with null for members that are not in the ranking. */
export const runRankAmong = defineScript<
  [board: string, ranking: string, members: string, metadata: string, ownMetadata: string],
  MemberScoresArgs,
  ReadResult<readonly (FoundMember | null)[]> | Correction
>(withClock(readBoardSource, memberScoresSource, readMetadataSource, amongSource), (reply) =>
  decodeRead(reply, ([kind, elements, scores, metadata]) => {
    if (kind !== "among") throw new MalformedReply();
    const [elementList, metadataList] = [list(elements), list(metadata)];
    return list(scores).map((score, index) =>
      score === null
        ? null
        : {
            element: text(elementList[index]),
            storedScore: decodeStoredScore(score),
            metadata: nullable(metadataList[index], text),
          },
    );
  }),
);

/** Decodes the envelope in which `read-board.lua` wraps a script's reply. */
function decodeRead<Reply>(
  reply: RedisReply,
  decode: (fields: readonly RedisReply[]) => Reply,
): ReadResult<Reply> | Correction {
  const [kind, inner, board, nowMs] = list(reply);
  if (kind === "stale" || kind === "day") return decodeReadCorrection(reply);
  if (kind !== "adopted") return { kind: "read", reply: decode(list(reply)) };
  const adopted = { board: parseBoard(text(board)), storeNowMs: integer(nowMs) };
  return { kind: "read", reply: decode(list(inner)), adopted };
}

function decodeReadCorrection(reply: RedisReply): Correction {
  const correction = decodeCorrection(reply);
  if (correction.kind === "expired") throw new MalformedReply();
  return correction;
}

function decodeSlice([
  kind,
  total,
  from,
  better,
  entries,
  metadata,
]: readonly RedisReply[]): RankingSlice {
  if (kind !== "page") throw new MalformedReply();
  const elements: string[] = [];
  const storedScores: number[] = [];
  for (const [i, part] of list(entries).entries()) {
    if (i % 2 === 0) elements.push(text(part));
    else storedScores.push(decodeStoredScore(part));
  }
  return {
    total: integer(total),
    from: integer(from),
    better: integer(better),
    elements,
    storedScores,
    metadata: list(metadata).map((value) => nullable(value, text)),
  };
}

function pairs(flat: readonly RedisReply[]): [RedisReply, RedisReply][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [
    flat[2 * i] ?? null,
    flat[2 * i + 1] ?? null,
  ]);
}

/** Redis prints scores as doubles, so an integer can look like `1e+15`. */
function decodeStoredScore(reply: RedisReply): number {
  const score = Number(text(reply));
  if (!isScore(score)) throw new MalformedReply();
  return score;
}
