/**
 * @module
 * The routes that read a ranking.
 */

import { parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import { endpoint } from "../../http/endpoint.ts";
import type { Refusal } from "../../http/problems/problem.ts";
import { json } from "../../http/reply.ts";
import type { Entry } from "../entries.ts";
import type { RankingChoice } from "../open-rankings.ts";
import { rankAmong } from "../rank-among.ts";
import { type Page, readAround, readRange, readRank, readRanks, readTop } from "../read-ranking.ts";
import type { Ending, NotReadable } from "../resolve-ranking.ts";
import type { Window } from "../time-windows.ts";
import { decodeCursor } from "./cursor.ts";
import { AMONG, AROUND, RANGE, RANK, RANKS, TOP } from "./endpoints.ts";
import { refuse } from "./problems.ts";
import { accessOf } from "./request-context.ts";
import { RANGE_DEFAULT } from "./schema.ts";

export const rankingRoutes = [
  endpoint("GET /boards/{board}/top", TOP, async (call) => {
    const { limit, cursor: given, ...query } = call.query;
    const cursor = given === undefined ? null : decodeCursor(given);
    if (given !== undefined && cursor === null) return refuse("bad_cursor");
    const { board } = call.params;
    const page = await readTop(accessOf(call), board, choiceOf(query), { limit, cursor });
    if (page.kind === "stale_cursor") return refuse("stale_cursor");
    if (page.kind !== "page") return notReadable(page);
    return json({ ...pageReply(page), cursor: page.cursor }, 200);
  }),
  endpoint("GET /boards/{board}/range", RANGE, async (call) => {
    const { from, to = from + RANGE_DEFAULT - 1, ...query } = call.query;
    const { board } = call.params;
    const page = await readRange(accessOf(call), board, choiceOf(query), { from, to });
    if (page.kind !== "page") return notReadable(page);
    return json(pageReply(page), 200);
  }),
  endpoint("GET /boards/{board}/members/{member}", RANK, async (call) => {
    const { board, member } = call.params;
    const choice = choiceOf(call.query);
    const found = await readRank(accessOf(call), board, choice, member);
    if (found.kind === "no_such_member") return refuse("no_such_member");
    if (found.kind !== "rank") return notReadable(found);
    const { rank, score, total } = found;
    return json({ rank, member, score, total, ...endingReply(found) }, 200);
  }),
  endpoint("GET /boards/{board}/members/{member}/around", AROUND, async (call) => {
    const { board, member } = call.params;
    const { radius, ...query } = call.query;
    const page = await readAround(accessOf(call), board, choiceOf(query), { member, radius });
    if (page.kind === "no_such_member") return refuse("no_such_member");
    if (page.kind !== "page") return notReadable(page);
    return json(pageReply(page), 200);
  }),
  endpoint("POST /boards/{board}/members/ranks", RANKS, async (call) => {
    const { members } = call.body;
    const choice = choiceOf(call.query);
    const ranks = await readRanks(accessOf(call), call.params.board, choice, members);
    if (ranks.kind !== "ranks") return notReadable(ranks);
    return json({ entries: ranks.entries, ...endingReply(ranks) }, 200);
  }),
  endpoint("POST /boards/{board}/rank-among", AMONG, async (call) => {
    const { members } = call.body;
    const choice = choiceOf(call.query);
    const among = await rankAmong(accessOf(call), call.params.board, choice, members);
    if (among.kind !== "among") return notReadable(among);
    const { entries, unknown } = among;
    return json({ entries: entries.map(entryReply), unknown, ...endingReply(among) }, 200);
  }),
];

function notReadable({ kind }: NotReadable): Refusal {
  return refuse(kind);
}

function choiceOf(query: {
  readonly window?: Window | undefined;
  readonly period?: RankingChoice["period"] | undefined;
}): RankingChoice {
  return { window: query.window, period: query.period ?? "current" };
}

function pageReply(page: Page) {
  return { entries: page.entries.map(entryReply), total: page.total, ...endingReply(page) };
}

function endingReply({ endsAtMs }: Ending) {
  return endsAtMs === undefined ? {} : { endsAt: endsAtMs };
}

function entryReply({ rank, member, score, metadata }: Entry) {
  if (metadata === null) return { rank, member, score };
  return { rank, member, score, metadata: parseExactly(metadata) };
}
