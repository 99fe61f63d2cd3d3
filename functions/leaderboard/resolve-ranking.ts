/**
 * @module
 * Resolves the ranking that a read refers to, and retries when the store reports that the Worker's view is stale.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { Board } from "./board-config.ts";
import { type LeaderboardAccess, type NoSuchBoard, readBoard, withBoard } from "./context.ts";
import { chosenPeriod, chosenRankingId, type RankingChoice } from "./open-rankings.ts";
import { type BoardKeys, boardKeys } from "./redis/keys.ts";
import type { Correction } from "./redis/stale-config.ts";
import { spanOf } from "./time-windows.ts";

/** One ranking of a board, by the cached configuration. */
export interface Target {
  readonly board: Board;
  readonly keys: BoardKeys;
  readonly rankingId: string;
  /** As `spanOf` writes it. Empty for the all-time ranking, which no clock chooses. */
  readonly day: string;
  readonly ending: Ending;
}

/** Empty for the all-time ranking. */
export interface Ending {
  /** When the period ends, or has ended. */
  readonly endsAtMs?: number;
}

/** The board keeps no such window. */
export interface NoSuchWindow {
  readonly kind: "no_such_window";
}

export type NotReadable = NoSuchBoard | NoSuchWindow;

/** Calls `send` with the chosen ranking until the store agrees with the board and the day. */
export async function readRanking<Reply extends { readonly kind: string }>(
  access: LeaderboardAccess,
  name: string,
  choice: RankingChoice,
  send: (target: Target, timeoutMs: number) => Promise<Reply | Correction>,
): Promise<Reply | NotReadable> {
  const keys = boardKeys(access.space, name);
  return await attemptRead(access.attempts, (timeoutMs) =>
    withBoard<Reply | NoSuchWindow>(access, name, { timeoutMs }, async (board, day) => {
      const rankingId = chosenRankingId(board, choice, day);
      if (rankingId === null) return await missingWindow(access, name, board, timeoutMs);
      const period = chosenPeriod(choice, day, board.timeZone);
      const target = {
        board,
        keys,
        rankingId,
        day: period === null ? "" : spanOf(day, board.timeZone),
      };
      const ending = period === null ? {} : { endsAtMs: period.endsAtMs };
      return await send({ ...target, ending }, timeoutMs);
    }),
  );
}

/** The cached board has no such window. The stored one may have it, if the board was deleted and created again. */
export async function missingWindow(
  access: LeaderboardAccess,
  name: string,
  cached: Board,
  timeoutMs: number,
): Promise<NoSuchWindow | Correction> {
  const board = await readBoard(access, name, { timeoutMs });
  if (board?.text === cached.text) return { kind: "no_such_window" };
  return { kind: "stale", text: board?.text ?? null };
}
