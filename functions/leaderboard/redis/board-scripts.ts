import type { Expired } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { expired, integer, list, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { type Board, parseBoard } from "../board-config.ts";
import type { NoSuchBoard } from "../context.ts";
import clearSource from "./clear-board.lua";
import { type DayMismatch, decodeDayMismatch } from "./corrections.ts";
import createSource from "./create-board.lua";
import removeSource from "./remove-member.lua";
import setSource from "./set-metadata.lua";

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
  [definition: string, revision: string, expiresAtMs: number, resultUntilMs: number],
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
  [revision: string, expiresAtMs: number, resultUntilMs: number, day: number],
  ClearResult | DayMismatch | Expired
>(withClock(clearSource), (reply) => {
  const [kind, removed] = list(reply);
  switch (kind) {
    case "cleared":
      return { kind, removed: integer(removed) };
    case "no_such_board":
      return { kind };
    default:
      return decodeDayMismatch(reply);
  }
});

export type RemoveResult = { readonly kind: "removed" } | NoSuchBoard;

export const runRemoveMember = defineScript<
  [operation: string, board: string, metadata: string, members: string, ...rankings: string[]],
  [
    member: string,
    expiresAtMs: number,
    resultUntilMs: number,
    day: number,
    ...idsThenDefinition: string[],
  ],
  RemoveResult | DayMismatch | Expired
>(withClock(removeSource), (reply) => {
  const [kind] = list(reply);
  if (kind === "removed" || kind === "no_such_board") return { kind };
  return decodeDayMismatch(reply);
});

export interface SetMetadataResult {
  /** `metadata_full`: the store has no room for more metadata of this board. */
  readonly kind: "replaced" | "no_such_board" | "no_such_member" | "metadata_full";
}

export const runSetMetadata = defineScript<
  [
    operation: string,
    board: string,
    metadata: string,
    members: string,
    ranking: string,
    ...windowMetadata: string[],
  ],
  [member: string, metadata: string, expiresAtMs: number, resultUntilMs: number, day: number],
  SetMetadataResult | Expired | DayMismatch
>(withClock(setSource), (reply) => {
  const [kind] = list(reply);
  switch (kind) {
    case "replaced":
    case "no_such_board":
    case "no_such_member":
    case "metadata_full":
      return { kind };
    default:
      return decodeDayMismatch(reply);
  }
});
