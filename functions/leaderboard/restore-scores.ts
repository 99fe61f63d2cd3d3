/**
 * @module
 * Restores the entries of a backup. Unlike a submit, which changes all open windows, a restore changes one ranking and
 * by default overwrites each score. Unchanged entries keep their tiebreakers, so repeating a restore changes nothing.
 */
import { attemptWrite, type Expired } from "../../shared/kernel/attempts.ts";
import { createOperation } from "../../shared/kernel/idempotency.ts";
import { decodedRead, integer, list } from "../../shared/redis/reply.ts";
import { type LeaderboardContext, type NoSuchBoard, withBoard } from "./context.ts";
import {
  findPeriodRanking,
  otherRankingIds,
  type PeriodRef,
  type Ranking,
} from "./open-rankings.ts";
import { ALL_TIME, boardKeys } from "./redis/keys.ts";
import { fingerprint, type SubmitOutcome, sendSubmit } from "./redis/submit-script.ts";
import { confirmMissingWindow, type NoSuchWindow } from "./resolve-ranking.ts";
import type { Submission } from "./submission.ts";
import { MEMBERS_MAX } from "./submit-scores.ts";
import { toDay } from "./time-windows.ts";

/** The period is neither the current nor the previous one of its window. */
interface NoSuchPeriod {
  readonly kind: "no_such_period";
}

/** How to combine a restored score with a member's existing score. */
export const RESTORE_MODES = ["set", "keep", "best", "add"] as const;

export interface RestoreOptions {
  /** Default: `set`. */
  readonly mode?: (typeof RESTORE_MODES)[number] | undefined;
  /** Restores a single score only if the member has this one, or none if it is null. */
  readonly ifScore?: number | null | undefined;
  /** Acts as an idempotency key. Without it, a retried `add` is counted again. */
  readonly requestId?: string | undefined;
}

export type RestoreResult = SubmitOutcome | NoSuchBoard | NoSuchWindow | NoSuchPeriod;

/**
 * Sets the scores of 1 to 100 members atomically. Takes one round trip if the isolate has cached the board, and two
 * otherwise.
 *
 * @param period null for the all-time ranking
 */
export async function restoreScores(
  context: LeaderboardContext,
  name: string,
  submissions: readonly Submission[],
  period: PeriodRef | null,
  { mode = "set", ifScore, requestId }: RestoreOptions = {},
): Promise<RestoreResult> {
  const keys = boardKeys(context.space, name);
  const caller = requestId === undefined ? null : { idempotencyKey: requestId, scope: "restore" };
  const operation = createOperation(context.newId(), caller, () => fingerprint(submissions));
  let storeDay: number | null = null;
  const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    withBoard<Exclude<RestoreResult, NoSuchBoard> | Expired>(
      context,
      name,
      { timeoutMs },
      async (board, day) => {
        const hasWindow = period === null || board.windows.includes(period.window);
        if (!hasWindow) return await confirmMissingWindow(context, name, board, timeoutMs);
        const ranking =
          period === null ? ALL_TIME_RANKING : findPeriodRanking(period, day, board.timeZone);
        if (ranking === null && day === storeDay) return { kind: "no_such_period" };
        if (ranking === null) {
          const storeNowMs = await readStoreClock(context, timeoutMs);
          storeDay = toDay(storeNowMs, board.timeZone);
          return { kind: "other_day", storeNowMs };
        }
        return await sendSubmit(context.redis, keys, {
          board,
          day,
          mode,
          ifScore,
          rankings: [ranking],
          otherRankingIds: otherRankingIds(board, day, [ranking]),
          submissions,
          operation,
          membersMax: MEMBERS_MAX,
          expiresAtMs,
          timeoutMs,
        });
      },
    ),
  );
  return reply;
}

const ALL_TIME_RANKING: Ranking = { id: ALL_TIME, expiresAtMs: null };

/** Reads the store's clock, because the Worker's clock alone must not decide that a period has ended. */
async function readStoreClock({ redis }: LeaderboardContext, timeoutMs: number): Promise<number> {
  return await decodedRead(async () => {
    const [seconds] = list(await redis.command(["TIME"], { timeoutMs }));
    return integer(seconds) * 1_000;
  });
}
