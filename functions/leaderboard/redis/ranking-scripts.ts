/**
 * @module
 * The scripts that read a ranking, with their types.
 */
import type { RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript, joinedSource } from "../../../shared/redis/script.ts";
import type { Stretch } from "../entries.ts";
import { isScore } from "../score-encoding.ts";
import aroundSource from "./around.lua";
import memberScoresSource from "./member-scores.lua";
import pageSource from "./page.lua";
import amongSource from "./rank-among.lua";
import ranksSource from "./ranks.lua";
import { type Correction, correctionOf } from "./stale-config.ts";

/** The cached board, the day (empty for the all-time ranking), and how ranks are counted. */
type Guard = [board: string, day: string, rankMode: string];

interface RankingReply {
  readonly kind: "stretch";
  readonly stretch: Stretch;
}

/** Entries from a position on, or those after an entry: then `position` is empty. */
export const runPage = defineScript<
  [board: string, ranking: string, metadata: string, scores: string],
  [
    ...Guard,
    placeCharacters: number,
    limit: number,
    position: number | "",
    storedScore: number | "",
    element: string,
  ],
  RankingReply | Correction
>(pageSource, (reply) => stretchOf(reply) ?? corrected(reply));

/** A member's entry and its neighbours. */
export const runAround = defineScript<
  [board: string, ranking: string, metadata: string, members: string, scores: string],
  [...Guard, tie: string, rankingId: string, member: string, radius: number],
  RankingReply | { readonly kind: "no_such_member" } | Correction
>(aroundSource, (reply) => {
  const [kind] = list(reply);
  return kind === "no_such_member" ? { kind } : (stretchOf(reply) ?? corrected(reply));
});

/** What `member-scores.lua` takes. */
type MembersWanted = [
  ...Guard,
  tie: string,
  rankingId: string,
  countsEntries: 0 | 1,
  ...members: string[],
];

/** Rank and score of each member, in the order of the call. `total` is null unless it was asked for. */
export const runRanks = defineScript<
  [board: string, ranking: string, members: string, scores: string],
  MembersWanted,
  | {
      readonly kind: "ranks";
      readonly found: readonly ({ readonly rank: number; readonly storedScore: number } | null)[];
      readonly total: number | null;
    }
  | Correction
>(joinedSource(memberScoresSource, ranksSource), (reply) => {
  const [kind, flat, total] = list(reply);
  if (kind !== "ranks") return corrected(reply);
  const found = pairs(list(flat)).map(([rank, score]) =>
    rank === null ? null : { rank: integer(rank), storedScore: storedScoreOf(score) },
  );
  return { kind, found, total: nullable(total, integer) };
});

/** What the ranking has of each member, in the order of the call; null for those who are not in it. */
export const runAmong = defineScript<
  [board: string, ranking: string, members: string, metadata: string],
  MembersWanted,
  | {
      readonly kind: "among";
      readonly found: readonly ({
        readonly element: string;
        readonly storedScore: number;
        readonly metadata: string | null;
      } | null)[];
    }
  | Correction
>(joinedSource(memberScoresSource, amongSource), (reply) => {
  const [kind, elements, scores, metadata] = list(reply);
  if (kind !== "among") return corrected(reply);
  const [elementOf, metadataOf] = [list(elements), list(metadata)];
  const found = list(scores).map((score, which) =>
    score === null
      ? null
      : {
          element: text(elementOf[which]),
          storedScore: storedScoreOf(score),
          metadata: nullable(metadataOf[which], text),
        },
  );
  return { kind, found };
});

function corrected(reply: RedisReply): Correction {
  const correction = correctionOf(reply);
  if (correction.kind === "expired") throw new MalformedReply();
  return correction;
}

function stretchOf(reply: RedisReply): RankingReply | null {
  const [kind, total, from, better, entries, metadata] = list(reply);
  if (kind !== "page") return null;
  const elements: string[] = [];
  const storedScores: number[] = [];
  for (const [i, part] of list(entries).entries()) {
    if (i % 2 === 0) elements.push(text(part));
    else storedScores.push(storedScoreOf(part));
  }
  return {
    kind: "stretch",
    stretch: {
      total: integer(total),
      from: integer(from),
      better: integer(better),
      elements,
      storedScores,
      metadata: list(metadata).map((value) => nullable(value, text)),
    },
  };
}

function pairs(flat: readonly RedisReply[]): [RedisReply, RedisReply][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [
    flat[2 * i] ?? null,
    flat[2 * i + 1] ?? null,
  ]);
}

/** Redis prints scores as doubles: `1e+15` is an integer too. */
function storedScoreOf(reply: RedisReply): number {
  const score = Number(text(reply));
  if (!isScore(score)) throw new MalformedReply();
  return score;
}
