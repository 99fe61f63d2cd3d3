/**
 * @module
 * The routes that read a ranking.
 */

import { parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import { endpoint } from "../../http/endpoint.ts";
import type { Refusal } from "../../http/problems/problem.ts";
import { json } from "../../http/reply.ts";
import type { RankingEntry } from "../entries.ts";
import type { RankingChoice } from "../open-rankings.ts";
import { rankAmong } from "../rank-among.ts";
import { type Page, readAround, readRange, readRank, readRanks, readTop } from "../read-ranking.ts";
import type { NotReadable, PeriodEnd } from "../resolve-ranking.ts";
import type { Window } from "../time-windows.ts";
import { decodeCursor } from "./cursor.ts";
import { AMONG, AROUND, RANGE, RANK, RANKS, TOP } from "./endpoints.ts";
import { reject } from "./problems.ts";
import { createContext } from "./request-context.ts";
import { RANGE_DEFAULT } from "./schema.ts";

export const rankingRoutes = [
  endpoint("GET /boards/{board}/top", TOP, async (call) => {
    const { limit, cursor: cursorText, ...query } = call.query;
    const cursor = cursorText === undefined ? null : decodeCursor(cursorText);
    if (cursorText !== undefined && cursor === null) return reject("bad_cursor");
    const { board } = call.params;
    const page = await readTop(createContext(call), board, toRankingChoice(query), {
      limit,
      cursor,
    });
    if (page.kind === "stale_cursor") return reject("stale_cursor");
    if (page.kind !== "page") return notReadable(page);
    return json({ ...toPageJson(page), cursor: page.cursor }, 200);
  }),
  endpoint("GET /boards/{board}/range", RANGE, async (call) => {
    const { from, to = from + RANGE_DEFAULT - 1, ...query } = call.query;
    const { board } = call.params;
    const page = await readRange(createContext(call), board, toRankingChoice(query), { from, to });
    if (page.kind !== "page") return notReadable(page);
    return json(toPageJson(page), 200);
  }),
  endpoint("GET /boards/{board}/members/{member}", RANK, async (call) => {
    const { board, member } = call.params;
    const choice = toRankingChoice(call.query);
    const found = await readRank(createContext(call), board, choice, member);
    if (found.kind === "no_such_member") return reject("no_such_member");
    if (found.kind !== "rank") return notReadable(found);
    const { rank, score, total } = found;
    return json({ rank, member, score, total, ...toEndsAtJson(found) }, 200);
  }),
  endpoint("GET /boards/{board}/members/{member}/around", AROUND, async (call) => {
    const { board, member } = call.params;
    const { radius, ...query } = call.query;
    const page = await readAround(createContext(call), board, toRankingChoice(query), {
      member,
      radius,
    });
    if (page.kind === "no_such_member") return reject("no_such_member");
    if (page.kind !== "page") return notReadable(page);
    return json(toPageJson(page), 200);
  }),
  endpoint("POST /boards/{board}/members/ranks", RANKS, async (call) => {
    const { members } = call.body;
    const choice = toRankingChoice(call.query);
    const ranks = await readRanks(createContext(call), call.params.board, choice, members);
    if (ranks.kind !== "ranks") return notReadable(ranks);
    return json({ entries: ranks.entries, ...toEndsAtJson(ranks) }, 200);
  }),
  endpoint("POST /boards/{board}/rank-among", AMONG, async (call) => {
    const { members } = call.body;
    const choice = toRankingChoice(call.query);
    const among = await rankAmong(createContext(call), call.params.board, choice, members);
    if (among.kind !== "among") return notReadable(among);
    const { entries, unknown } = among;
    return json({ entries: entries.map(toEntryJson), unknown, ...toEndsAtJson(among) }, 200);
  }),
];

function notReadable({ kind }: NotReadable): Refusal {
  return reject(kind);
}

function toRankingChoice(query: {
  readonly window?: Window | undefined;
  readonly period?: RankingChoice["period"] | undefined;
}): RankingChoice {
  return { window: query.window, period: query.period ?? "current" };
}

function toPageJson(page: Page) {
  return { entries: page.entries.map(toEntryJson), total: page.total, ...toEndsAtJson(page) };
}

function toEndsAtJson({ endsAtMs }: PeriodEnd) {
  return endsAtMs === undefined ? {} : { endsAt: endsAtMs };
}

function toEntryJson({ rank, member, score, metadata }: RankingEntry) {
  if (metadata === null) return { rank, member, score };
  return { rank, member, score, metadata: parseExactly(metadata) };
}
