/**
 * @module
 * A board's configuration and its stored format.
 *
 *     <revision> <createdAtMs> 1 desc best earliest daily,weekly ordinal
 *     <revision> <createdAtMs> 2 desc best earliest daily,weekly dense Europe/Berlin
 *
 * The `1` or `2` is the version of the format; `-` stands for no windows. Only a board with dense ranks or a time zone
 * has version 2. Scripts compare the whole stored text with the one that the Worker has cached, so a Worker never acts
 * on a configuration that has been replaced.
 */
import { MalformedReply, oneOf } from "../../shared/redis/reply.ts";
import type { Order } from "./score-encoding.ts";
import { WINDOWS, type Window } from "./time-windows.ts";

export const ORDERS = ["desc", "asc"] as const satisfies readonly Order[];
export const MODES = ["set", "best", "increment"] as const;
export const TIES = ["earliest", "latest", "member"] as const;
export const RANK_MODES = ["ordinal", "competition", "dense"] as const;

export type Mode = (typeof MODES)[number];
export type Tie = (typeof TIES)[number];
export type RankMode = (typeof RANK_MODES)[number];

/** The settings that the caller chooses when creating a board. */
export interface BoardDefinition {
  readonly order: Order;
  readonly mode: Mode;
  readonly tie: Tie;
  /** Deduplicated, in the order of `WINDOWS`. */
  readonly windows: readonly Window[];
  readonly rankMode: RankMode;
  /** The time zone in which periods begin at midnight. Default: UTC. */
  readonly timeZone?: string | undefined;
}

export interface Board extends BoardDefinition {
  /**
   * Changes when the board is created or reset. Consists of random characters, a dash, and the Unix time of the change
   * in ms.
   */
  readonly revision: string;
  readonly createdAtMs: number;
  /** The configuration as stored in Redis. */
  readonly text: string;
}

const UTC = "UTC";

export function encodeDefinition(definition: BoardDefinition): string {
  const { order, mode, tie, rankMode, timeZone = UTC } = definition;
  const windows = definition.windows.length === 0 ? "-" : definition.windows.join(",");
  const fields = [order, mode, tie, windows, rankMode].join(" ");
  return rankMode === "dense" || timeZone !== UTC ? `2 ${fields} ${timeZone}` : `1 ${fields}`;
}

/** @throws MalformedReply if the text is not a stored board configuration */
export function parseBoard(text: string): Board {
  const [revision, createdAt, format, order, mode, tie, windows, rankMode, timeZone] =
    text.split(" ");
  const createdAtMs = Number(createdAt);
  if (!revision || format !== (timeZone ? "2" : "1") || !Number.isSafeInteger(createdAtMs)) {
    throw new MalformedReply();
  }
  return {
    revision,
    createdAtMs,
    order: oneOf(ORDERS, order),
    mode: oneOf(MODES, mode),
    tie: oneOf(TIES, tie),
    windows: windows === "-" ? [] : (windows ?? "").split(",").map((name) => oneOf(WINDOWS, name)),
    rankMode: oneOf(RANK_MODES, rankMode),
    ...(timeZone && timeZone !== UTC ? { timeZone } : {}),
    text,
  };
}

/** Returns the part of a board's stored text that `encodeDefinition` wrote. */
export function storedDefinition({ text }: Board): string {
  return text.split(" ").slice(2).join(" ");
}

/**
 * Placeholder revisions for a guessed board. `EXACT_DEFINITION_REVISION` requires the stored board to have this definition, and `ANY_BOARD_REVISION`
 * accepts any board.
 */
const [EXACT_DEFINITION_REVISION, ANY_BOARD_REVISION] = ["?", "*"];

/**
 * The definition that is assumed when nothing is known about a board. It covers the keys of every UTC board and does
 * not negate scores. `adopt-board.lua` replaces it with the stored board's settings.
 */
const CATCH_ALL_DEFINITION = "2 asc set earliest daily,weekly,monthly dense UTC";

/**
 * Builds the placeholder that scripts receive when the isolate has not cached the board.
 *
 * @param definition the caller's definition from `encodeDefinition`, if there is one
 */
export function guessBoard(definition: string | undefined): Board {
  return parseBoard(
    definition === undefined
      ? `${ANY_BOARD_REVISION} 0 ${CATCH_ALL_DEFINITION}`
      : `${EXACT_DEFINITION_REVISION} 0 ${definition}`,
  );
}

export interface Difference {
  readonly field: keyof BoardDefinition | "dense";
  /** The field's current value on the board, as JSON. */
  readonly present: string;
}

/** Lists the fields in which the requested definition differs from the board. */
export function findDifferences(board: BoardDefinition, requested: BoardDefinition): Difference[] {
  const fields = ["order", "mode", "tie", "windows", "rankMode", "dense", "timeZone"] as const;
  const [present, requestedFields] = [toPublicForm(board), toPublicForm(requested)];
  return fields
    .filter((field) => String(present[field]) !== String(requestedFields[field]))
    .map((field) => ({ field, present: JSON.stringify(present[field]) }));
}

function toPublicForm({ rankMode, timeZone = UTC, ...rest }: BoardDefinition) {
  const dense = rankMode === "dense";
  return { ...rest, timeZone, dense, rankMode: dense ? "competition" : rankMode };
}
