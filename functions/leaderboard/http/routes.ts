/**
 * @module
 * The leaderboard's routes. Each parses the request, calls one operation and chooses a status. The routes that write
 * scores are in `score-routes.ts`, and the routes that read a ranking are in `ranking-routes.ts`.
 */
import { assert } from "../../../shared/kernel/assert.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { endpoint } from "../../http/endpoint.ts";
import { empty, json } from "../../http/reply.ts";
import type { Board } from "../board-config.ts";
import { createBoard, deleteBoard, resetBoard } from "../board-lifecycle.ts";
import { listBoards } from "../board-list.ts";
import { readBoard } from "../context.ts";
import { removeMember, setMetadata } from "../members.ts";
import { validateMetadata } from "../submission/submission.ts";
import { decodePosition, encodePosition } from "./boards-cursor.ts";
import {
  DELETE_BOARD,
  GET_BOARD,
  LIST_BOARDS,
  PUT_BOARD,
  REMOVE_MEMBER,
  RESET,
  SET_METADATA,
} from "./endpoints.ts";
import { parseExactMetadata } from "./exact-metadata.ts";
import { describeDifferences, reject } from "./problems.ts";
import { rankingRoutes } from "./ranking-routes.ts";
import { createContext, toDefinition } from "./request-context.ts";
import { rejectInvalid, scoreRoutes } from "./score-routes.ts";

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
    const created = await createBoard(createContext(call), board, requested);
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
    const context = createContext(call);
    const found = await attemptRead(context.attempts, (timeoutMs) =>
      readBoard(context, board, { timeoutMs }),
    );
    return found === null ? reject("no_such_board") : json(toBoardJson(board, found), 200);
  }),
  endpoint("POST /boards/{board}/reset", RESET, async (call) => {
    const cleared = await resetBoard(createContext(call), call.params.board);
    if (cleared.kind === "no_such_board") return reject("no_such_board");
    return json({ removed: cleared.removed }, 200);
  }),
  ...scoreRoutes,
  endpoint("PATCH /boards/{board}/members/{member}", SET_METADATA, async (call) => {
    const { board, member } = call.params;
    const metadata = validateMetadata(parseExactMetadata(call.bodyText));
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
