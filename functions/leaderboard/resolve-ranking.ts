/**
 * @module
 * Resolves the ranking that a read refers to, and retries when the store reports that the Worker's view is stale.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { Board } from "./board-config.ts";
import {
  differsFromDefinition,
  type LeaderboardContext,
  type NoSuchBoard,
  readBoard,
  rememberBoard,
  withBoard,
} from "./context.ts";
import { chosenPeriod, chosenRankingId, type RankingChoice } from "./open-rankings.ts";
import type { Correction } from "./redis/corrections.ts";
import { type BoardKeys, boardKeys } from "./redis/keys.ts";
import type { ReadResult } from "./redis/ranking-scripts.ts";
import { formatDaySpan, toDay } from "./time-windows.ts";

/** One ranking of a board, resolved from the cached configuration. */
export interface ResolvedRanking {
  readonly board: Board;
  readonly keys: BoardKeys;
  readonly rankingId: string;
  /** The day as formatted by `formatDaySpan`. Empty for the all-time ranking, which does not depend on the clock. */
  readonly day: string;
  readonly ending: PeriodEnd;
}

/** The end of a ranking's period. Empty for the all-time ranking. */
export interface PeriodEnd {
  /** When the period ends or ended. */
  readonly endsAtMs?: number;
}

/** The board does not have the requested window. */
export interface NoSuchWindow {
  readonly kind: "no_such_window";
}

export type RankingNotFound = NoSuchBoard | NoSuchWindow;

interface RankingRead<Reply, Result> {
  /** Runs the script. The target's board may be a guess. */
  readonly send: (
    target: ResolvedRanking,
    timeoutMs: number,
  ) => Promise<ReadResult<Reply> | Correction>;
  /** Interprets the reply according to the stored board. */
  readonly finish: (reply: Reply, target: ResolvedRanking) => Result;
}

/**
 * Reads the chosen ranking. Takes one round trip, unless the cached board or the day is outdated, or the board was
 * guessed and its time zone is in a different period than UTC.
 */
export async function readRanking<Reply, Result extends { readonly kind: string }>(
  context: LeaderboardContext,
  name: string,
  choice: RankingChoice,
  { send, finish }: RankingRead<Reply, Result>,
): Promise<Result | RankingNotFound> {
  const keys = boardKeys(context.space, name);
  return await attemptRead(context.attempts, (timeoutMs) =>
    withBoard<Result | RankingNotFound>(
      context,
      name,
      { timeoutMs, mayGuess: true },
      async (board, day) => {
        const target = resolveTarget(keys, board, choice, day);
        if (target === null) return await confirmMissingWindow(context, name, board, timeoutMs);
        const read = await send(target, timeoutMs);
        if (read.kind !== "read") return read;
        if (read.adopted === undefined) return finish(read.reply, target);
        const { board: storedBoard, storeNowMs } = read.adopted;
        rememberBoard(context, name, storedBoard);
        if (differsFromDefinition(context, storedBoard)) return { kind: "no_such_board" };
        const storedDay =
          choice.window === undefined ? day : toDay(storeNowMs, storedBoard.timeZone);
        const actualTarget = resolveTarget(keys, storedBoard, choice, storedDay);
        if (actualTarget === null) return { kind: "no_such_window" };
        if (actualTarget.rankingId !== target.rankingId)
          return { kind: "stale", text: storedBoard.text };
        return finish(read.reply, actualTarget);
      },
    ),
  );
}

/** Returns null if the board does not have the chosen window. */
function resolveTarget(
  keys: BoardKeys,
  board: Board,
  choice: RankingChoice,
  day: number,
): ResolvedRanking | null {
  const rankingId = chosenRankingId(board, choice, day);
  if (rankingId === null) return null;
  const period = chosenPeriod(choice, day, board.timeZone);
  if (period === null) return { board, keys, rankingId, day: "", ending: {} };
  const ending = { endsAtMs: period.endsAtMs };
  return { board, keys, rankingId, day: formatDaySpan(day, board.timeZone), ending };
}

/**
 * Confirms that a window missing from the cached board is also missing from the stored board, which may have been
 * recreated with that window.
 */
export async function confirmMissingWindow(
  context: LeaderboardContext,
  name: string,
  cached: Board,
  timeoutMs: number,
): Promise<NoSuchWindow | Correction> {
  const board = await readBoard(context, name, { timeoutMs });
  if (board?.text === cached.text) return { kind: "no_such_window" };
  return { kind: "stale", text: board?.text ?? null };
}
