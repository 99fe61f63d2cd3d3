/**
 * @module
 * The scripts that create, reset and delete a board, with their types.
 */
import type { Expired } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { expired, integer, list, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { type Board, parseBoard } from "../board-config.ts";
import type { NoSuchBoard } from "../context.ts";
import clearSource from "./clear-board.lua";
import createSource from "./create-board.lua";
import { type OtherDay, otherDayOrExpired } from "./stale-config.ts";

export interface CreateResult {
  /** `differs`: a board with this name exists with a different configuration. */
  readonly kind: "created" | "unchanged" | "differs";
  /** The board as it is stored. */
  readonly board: Board;
}

/** `removed` is the number of members removed. */
export type ClearResult = { readonly kind: "cleared"; readonly removed: number } | NoSuchBoard;

export const runCreateBoard = defineScript<
  [operation: string, board: string, metadata: string],
  [definition: string, revision: string, expiresAtMs: number, answerUntilMs: number],
  CreateResult | Expired
>(withClock(createSource), (reply) => {
  const [kind, stored] = list(reply);
  switch (kind) {
    case "created":
    case "unchanged":
    case "differs":
      return { kind, board: parseBoard(text(stored)) };
    default:
      return expired(reply);
  }
});

export const runClearBoard = defineScript<
  [operation: string, board: string, ...rest: string[]],
  [revision: string, expiresAtMs: number, answerUntilMs: number, day: number],
  ClearResult | OtherDay | Expired
>(withClock(clearSource), (reply) => {
  const [kind, removed] = list(reply);
  switch (kind) {
    case "cleared":
      return { kind, removed: integer(removed) };
    case "no_such_board":
      return { kind };
    default:
      return otherDayOrExpired(reply);
  }
});
