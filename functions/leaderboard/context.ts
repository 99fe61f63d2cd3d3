/**
 * @module
 * What a call to the leaderboard needs: the store, the cached configuration of the board, and the day, which says which
 * windows are open. Each script compares the day with the store's clock, as it compares the cached configuration with
 * the stored one (`cached-config.ts`). So a wrong cache or a wrong Worker clock costs one more round trip, and never
 * leads to a wrong result.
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
import { type BoardSpace, boardKeys } from "./redis/keys.ts";
import type { Correction, OtherDay } from "./redis/stale-config.ts";
import { dayOf } from "./time-windows.ts";

/** What the pattern needs of its surroundings for one request. */
export interface LeaderboardAccess {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
  readonly space: BoardSpace;
  /** 128 random bits, in characters of base64url. */
  readonly newId: () => string;
  /** The isolate's cache of configurations, by the key of the board. */
  readonly known: BoundedCache<Board>;
  /**
   * The definition in the caller's code, as `definitionText` writes it; null if it is invalid. For this call, a board with
   * another definition does not exist.
   */
  readonly definition?: string | null | undefined;
}

/** Long, because no script acts on an outdated configuration. */
export const KNOWN_BOARDS: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: 10 * 60_000 };

export interface NoSuchBoard {
  readonly kind: "no_such_board";
}

function boardConfig(
  { space, known }: Pick<LeaderboardAccess, "space" | "known">,
  name: string,
): CachedConfig<Board> {
  const key = boardKeys(space, name).board;
  return { cache: known, key, command: ["GET", key], parse: parseBoard };
}

/** Reads the board from the store, not from the cache. One round trip. */
export function readBoard(
  access: LeaderboardAccess,
  name: string,
  options: RedisCallOptions,
): Promise<Board | null> {
  return readConfig(access, boardConfig(access, name), options);
}

/** Caches the board that a script has found behind a guess. */
export function rememberBoard(access: LeaderboardAccess, name: string, board: Board): void {
  access.known.set(boardKeys(access.space, name).board, board, access.attempts.clock());
}

/** Whether the board contradicts the definition in the caller's code. */
export function isOtherBoard({ definition }: LeaderboardAccess, board: Board): boolean {
  return definition !== undefined && definition !== storedDefinition(board);
}

interface BoardCallOptions extends RedisCallOptions {
  /** `send` accepts a guessed board, so a board that is not cached costs no round trip. */
  readonly mayGuess?: true;
}

/**
 * Calls `send` with the board and the day until the store agrees with both.
 *
 * @throws UpstreamError when the store has not agreed after `CORRECTIONS_MAX` corrections of either
 */
export async function withBoard<Reply extends { readonly kind: string }>(
  access: LeaderboardAccess,
  name: string,
  { mayGuess, ...options }: BoardCallOptions,
  send: (board: Board, day: number) => Promise<Reply | Correction>,
): Promise<Reply | NoSuchBoard> {
  const { definition, known } = access;
  if (definition === null) return { kind: "no_such_board" };
  let nowMs = access.attempts.clock();
  const config = {
    ...boardConfig(access, name),
    guess: mayGuess && (() => guessBoard(definition)),
  };
  const cached = known.get(config.key, nowMs);
  // Only the store can tell that the board differs: it may have been created again.
  if (cached && isOtherBoard(access, cached)) known.delete(config.key);
  const reply = await withConfig<Board, Reply | NoSuchBoard>(
    access,
    config,
    options,
    async (board) => {
      if (isOtherBoard(access, board)) return { kind: "no_such_board" };
      const sent = await send(board, dayOf(nowMs, board.timeZone));
      if (!isOtherDay(sent)) return sent;
      nowMs = sent.storeNowMs;
      return { kind: "again" };
    },
  );
  return reply ?? { kind: "no_such_board" };
}

/** Calls `send` with the day of UTC until the store agrees. */
export async function withDay<Reply extends { readonly kind: string }>(
  access: LeaderboardAccess,
  send: (day: number) => Promise<Reply | OtherDay>,
): Promise<Reply> {
  let day = dayOf(access.attempts.clock());
  for (let corrections = 0; corrections <= CORRECTIONS_MAX; corrections += 1) {
    const reply = await send(day);
    if (!isOtherDay(reply)) return reply;
    day = dayOf(reply.storeNowMs);
  }
  throw unstableConfigError();
}

function isOtherDay(reply: { readonly kind: string }): reply is OtherDay {
  return reply.kind === "other_day";
}
