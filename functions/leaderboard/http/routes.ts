/**
 * @module
 * The leaderboard's routes. Each parses the request, calls one operation and chooses a status. The routes that write
 * scores are in `score-routes.ts`.
 */
import { assert } from "../../../shared/kernel/assert.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import { abbreviationProblem } from "../../../shared/kernel/time-zone.ts";
import { endpoint } from "../../http/endpoint.ts";
import { invalid } from "../../http/problems/common-problems.ts";
import { empty, json } from "../../http/reply.ts";
import type { Board } from "../board-config.ts";
import { createBoard, deleteBoard, resetBoard } from "../board-lifecycle.ts";
import { decodePosition, encodePosition, listBoards } from "../board-list.ts";
import { type LeaderboardContext, readBoard } from "../context.ts";
import type { RankingEntry } from "../entries.ts";
import { removeMember, setMetadata } from "../members.ts";
import type { RankingChoice } from "../open-rankings.ts";
import {
  type Page,
  rankAmong,
  readAround,
  readRange,
  readRank,
  readRanks,
  readTop,
} from "../read-ranking.ts";
import type { PeriodEnd } from "../resolve-ranking.ts";
import { validateMetadata } from "../submission.ts";
import type { Window } from "../time-windows.ts";
import { decodeCursor } from "./cursor.ts";
import {
  AROUND,
  DELETE_BOARD,
  GET_BOARD,
  LIST_BOARDS,
  PUT_BOARD,
  RANGE,
  RANK,
  RANK_AMONG,
  RANKS,
  REMOVE_MEMBER,
  RESET,
  SET_METADATA,
  TOP,
} from "./endpoints.ts";
import { parseExactMetadata } from "./exact-numbers.ts";
import { describeDifferences, reject } from "./problems.ts";
import { createContext, toDefinition } from "./request-context.ts";
import { RANGE_LENGTH_DEFAULT } from "./schema.ts";
import { rejectInvalid, scoreRoutes } from "./score-routes.ts";

const rankingRoutes = [
  endpoint("GET /boards/{board}/top", TOP, async (call) => {
    const { limit, cursor: cursorText, ...query } = call.query;
    const cursor = cursorText === undefined ? null : decodeCursor(cursorText);
    if (cursorText !== undefined && cursor === null) return reject("bad_cursor");
    const { board } = call.params;
    const page = await readTop(createContext(call), board, toRankingChoice(query), {
      limit,
      cursor,
    });
    if (page.kind !== "page") return reject(page.kind);
    return json({ ...toPageJson(page), cursor: page.cursor }, 200);
  }),
  endpoint("GET /boards/{board}/range", RANGE, async (call) => {
    const { from, to = from + RANGE_LENGTH_DEFAULT - 1, ...query } = call.query;
    const { board } = call.params;
    const page = await readRange(createContext(call), board, toRankingChoice(query), { from, to });
    if (page.kind !== "page") return reject(page.kind);
    return json(toPageJson(page), 200);
  }),
  endpoint("GET /boards/{board}/members/{member}", RANK, async (call) => {
    const { board, member } = call.params;
    const choice = toRankingChoice(call.query);
    const result = await readRank(createContext(call), board, choice, member);
    if (result.kind !== "rank") return reject(result.kind);
    const { rank, score, total } = result;
    return json({ rank, member, score, total, ...toEndsAtJson(result) }, 200);
  }),
  endpoint("GET /boards/{board}/members/{member}/around", AROUND, async (call) => {
    const { board, member } = call.params;
    const { radius, ...query } = call.query;
    const page = await readAround(createContext(call), board, toRankingChoice(query), {
      member,
      radius,
    });
    if (page.kind !== "page") return reject(page.kind);
    return json(toPageJson(page), 200);
  }),
  endpoint("POST /boards/{board}/members/ranks", RANKS, async (call) => {
    const { members } = call.body;
    const choice = toRankingChoice(call.query);
    const ranks = await readRanks(createContext(call), call.params.board, choice, members);
    if (ranks.kind !== "ranks") return reject(ranks.kind);
    return json({ entries: ranks.entries, ...toEndsAtJson(ranks) }, 200);
  }),
  endpoint("POST /boards/{board}/rank-among", RANK_AMONG, async (call) => {
    const { members } = call.body;
    const choice = toRankingChoice(call.query);
    const relativeRanking = await rankAmong(
      createContext(call),
      call.params.board,
      choice,
      members,
    );
    if (relativeRanking.kind !== "among") return reject(relativeRanking.kind);
    const { entries, unknown } = relativeRanking;
    return json(
      { entries: entries.map(toEntryJson), unknown, ...toEndsAtJson(relativeRanking) },
      200,
    );
  }),
];

export const leaderboardRoutes = [
  endpoint("GET /boards", LIST_BOARDS, async (call) => {
    const { cursor, ...query } = call.query;
    const position = decodePosition(cursor);
    assert(position !== null, "the declaration has checked the cursor");
    const { items, next } = await listBoards(createContext(call), { ...query, position });
    const boards = items.map((board) => ({ board }));
    return json({ boards, cursor: next === null ? null : encodePosition(next) }, 200);
  }),
  endpoint("PUT /boards/{board}", PUT_BOARD, async (call) => {
    const { board } = call.params;
    const requested = toDefinition(call.body);
    const context = createContext(call);
    const message = abbreviationProblem(requested.timeZone);
    if (message && (await readStoredBoard(context, board))?.timeZone !== requested.timeZone)
      return invalid("bad_body", [{ at: "body.timeZone", message }]);
    const created = await createBoard(context, board, requested);
    switch (created.kind) {
      case "created":
        return json(toBoardJson(board, created.board), 201);
      case "unchanged":
        return json(toBoardJson(board, created.board), 200);
      case "differs":
        return reject("board_differs", { errors: describeDifferences(created.board, requested) });
    }
  }),
  endpoint("GET /boards/{board}", GET_BOARD, async (call) => {
    const { board } = call.params;
    const result = await readStoredBoard(createContext(call), board);
    return result === null ? reject("no_such_board") : json(toBoardJson(board, result), 200);
  }),
  endpoint("POST /boards/{board}/reset", RESET, async (call) => {
    const cleared = await resetBoard(createContext(call), call.params.board);
    if (cleared.kind === "no_such_board") return reject("no_such_board");
    return json({ removed: cleared.removed }, 200);
  }),
  ...scoreRoutes,
  endpoint("PATCH /boards/{board}/members/{member}", SET_METADATA, async (call) => {
    const { board, member } = call.params;
    const metadata = validateMetadata(parseExactMetadata(call.body.metadata, call.bodyText));
    if (typeof metadata !== "string") return rejectInvalid("body", metadata);
    const { kind } = await setMetadata(createContext(call), board, { member, metadata });
    return kind === "replaced" ? empty(204) : reject(kind);
  }),
  endpoint("DELETE /boards/{board}/members/{member}", REMOVE_MEMBER, async (call) => {
    const { board, member } = call.params;
    const removed = await removeMember(createContext(call), board, member);
    return removed.kind === "no_such_board" ? reject("no_such_board") : empty(204);
  }),
  endpoint("DELETE /boards/{board}", DELETE_BOARD, async (call) => {
    await deleteBoard(createContext(call), call.params.board);
    return empty(204);
  }),
  ...rankingRoutes,
];

function toBoardJson(board: string, stored: Board) {
  const {
    order,
    mode,
    tie,
    windows,
    rankMode,
    timeZone,
    revision,
    createdAtMs: createdAt,
  } = stored;
  return {
    board,
    order,
    mode,
    tie,
    windows,
    ...(rankMode === "dense" ? ({ rankMode: "competition", dense: true } as const) : { rankMode }),
    ...(timeZone && { timeZone }),
    revision,
    createdAt,
  };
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

function readStoredBoard(context: LeaderboardContext, board: string): Promise<Board | null> {
  return attemptRead(context.attempts, (timeoutMs) => readBoard(context, board, { timeoutMs }));
}
