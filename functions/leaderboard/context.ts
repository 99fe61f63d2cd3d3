/**
 * @module
 * The context of a leaderboard call: the store, the board's cached configuration, and the current day, which determines
 * the open windows. Each script checks the day against the store's clock, and the cached configuration against the
 * stored one (`cached-config.ts`). A stale cache or a wrong Worker clock therefore costs an extra round trip, but never
 * produces a wrong result.
 */
import type { Attempts } from "../../shared/kernel/attempts.ts";
import type { BoundedCache, BoundedCacheOptions } from "../../shared/kernel/bounded-cache.ts";
import {
  type CachedConfig,
  CORRECTIONS_MAX,
  readConfig,
  unstableConfigError,
  withConfig,
} from "../../shared/redis/cached-config.ts";
import type { RedisCallOptions, RedisPort } from "../../shared/redis/port.ts";
import { type Board, guessBoard, parseBoard, storedDefinition } from "./board-config.ts";
import type { Correction, DayMismatch } from "./redis/corrections.ts";
import { type BoardSpace, boardKeys } from "./redis/keys.ts";
import { toDay } from "./time-windows.ts";

/** The leaderboard's dependencies for one request. */
export interface LeaderboardContext {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
  readonly space: BoardSpace;
  /** Returns 128 random bits as base64url. */
  readonly newId: () => string;
  /** The isolate's cache of board configurations, by Redis key. */
  readonly boards: BoundedCache<Board>;
  /**
   * The definition that the caller declared, encoded by `encodeDefinition`, or null if it is invalid. This call treats
   * a board with a different definition as missing.
   */
  readonly definition?: string | null | undefined;
}

/** The TTL can be long, because scripts never act on an outdated configuration. */
export const BOARD_CACHE: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: 10 * 60_000 };

export interface NoSuchBoard {
  readonly kind: "no_such_board";
}

function boardConfig(
  { space, boards }: Pick<LeaderboardContext, "space" | "boards">,
  name: string,
): CachedConfig<Board> {
  const key = boardKeys(space, name).board;
  return { cache: boards, key, command: ["GET", key], parse: parseBoard };
}

/** Reads the board from the store, not from the cache. One round trip. */
export function readBoard(
  context: LeaderboardContext,
  name: string,
  options: RedisCallOptions,
): Promise<Board | null> {
  return readConfig(context, boardConfig(context, name), options);
}

/**
 * Caches the actual board configuration, which a script returns when it is called with a guessed board (see
 * `guessBoard`).
 */
export function rememberBoard(context: LeaderboardContext, name: string, board: Board): void {
  context.boards.set(boardKeys(context.space, name).board, board, context.attempts.clock());
}

/** Whether the board differs from the definition that the caller declared. */
export function differsFromDefinition({ definition }: LeaderboardContext, board: Board): boolean {
  return definition !== undefined && definition !== storedDefinition(board);
}

interface BoardCallOptions extends RedisCallOptions {
  /** Set if `send` accepts a guessed board, which saves a round trip when the board is not cached. */
  readonly mayGuess?: boolean;
}

/**
 * Calls `send` with the board and the day, and retries with corrected values until both match the store's.
 *
 * @throws UpstreamError if they still differ after `CORRECTIONS_MAX` corrections
 */
export async function withBoard<Reply extends { readonly kind: string }>(
  context: LeaderboardContext,
  name: string,
  { mayGuess, ...options }: BoardCallOptions,
  send: (board: Board, day: number) => Promise<Reply | Correction>,
): Promise<Reply | NoSuchBoard> {
  const { definition, boards } = context;
  if (definition === null) return { kind: "no_such_board" };
  let nowMs = context.attempts.clock();
  const config = {
    ...boardConfig(context, name),
    guess: mayGuess ? () => guessBoard(definition) : undefined,
  };
  const cached = boards.get(config.key, nowMs);
  // A mismatch must be confirmed by the store, because the board may have been recreated.
  if (cached && differsFromDefinition(context, cached)) boards.delete(config.key);
  const reply = await withConfig<Board, Reply | NoSuchBoard>(
    context,
    config,
    options,
    async (board) => {
      if (differsFromDefinition(context, board)) return { kind: "no_such_board" };
      const result = await send(board, toDay(nowMs, board.timeZone));
      if (!isDayMismatch(result)) return result;
      nowMs = result.storeNowMs;
      return { kind: "again" };
    },
  );
  return reply ?? { kind: "no_such_board" };
}

/** Calls `send` with the UTC day, and retries with a corrected day until it matches the store's clock. */
export async function withDay<Reply extends { readonly kind: string }>(
  context: LeaderboardContext,
  send: (day: number) => Promise<Reply | DayMismatch>,
): Promise<Reply> {
  let day = toDay(context.attempts.clock());
  for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
    const reply = await send(day);
    if (!isDayMismatch(reply)) return reply;
    day = toDay(reply.storeNowMs);
  }
  throw unstableConfigError();
}

function isDayMismatch(reply: { readonly kind: string }): reply is DayMismatch {
  return reply.kind === "other_day";
}
