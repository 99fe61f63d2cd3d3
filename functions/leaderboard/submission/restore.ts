/**
 * @module
 * Restores the entries of a backup. Unlike a submit, which changes all open windows, a restore changes one ranking and
 * by default overwrites each score. Unchanged entries keep their places, so repeating a restore changes nothing.
 */
import { attemptWrite, type Expired } from "../../../shared/kernel/attempts.ts";
import { createOperation } from "../../../shared/kernel/idempotency.ts";
import { decodedRead, integer, list } from "../../../shared/redis/reply.ts";
import type { Board } from "../board-config.ts";
import { type LeaderboardAccess, type NoSuchBoard, withBoard } from "../context.ts";
import {
  closedRankingIds,
  type EndingPeriod,
  openRankings,
  type Ranking,
  rankingOfPeriod,
} from "../open-rankings.ts";
import { fingerprint } from "../redis/fingerprint.ts";
import { ALL_TIME, boardKeys } from "../redis/keys.ts";
import { type SubmitOutcome, sendSubmit } from "../redis/submit-script.ts";
import { missingWindow, type NoSuchWindow } from "../resolve-ranking.ts";
import { MEMBERS_MAX } from "../submit-scores.ts";
import { dayOf } from "../time-windows.ts";
import type { Submission } from "./submission.ts";

/** The period is neither the current nor the previous one of its window. */
interface NoSuchPeriod {
  readonly kind: "no_such_period";
}

/** How to combine a restored score with a member's existing score. */
export const RESTORE_MODES = ["set", "keep", "best", "add"] as const;

export interface Restoring {
  /** Default: `set`. */
  readonly mode?: (typeof RESTORE_MODES)[number] | undefined;
  /** Acts as an idempotency key. Without it, a retried `add` is counted again. */
  readonly requestId?: string | undefined;
}

export type Restored = SubmitOutcome | NoSuchBoard | NoSuchWindow | NoSuchPeriod;

/**
 * Sets the scores of 1 to 100 members atomically. Takes one round trip if the isolate has cached the board, and two
 * otherwise.
 *
 * @param period null for the all-time ranking
 */
export async function restoreScores(
  access: LeaderboardAccess,
  name: string,
  submissions: readonly Submission[],
  period: EndingPeriod | null,
  { mode = "set", requestId }: Restoring = {},
): Promise<Restored> {
  const keys = boardKeys(access.space, name);
  const caller = requestId === undefined ? null : { idempotencyKey: requestId, scope: "restore" };
  const operation = createOperation(access.newId(), caller, () => fingerprint(submissions));
  let dayOfStore: number | null = null;
  const { reply } = await attemptWrite("redis", access.attempts, ({ timeoutMs, expiresAtMs }) =>
    withBoard<Exclude<Restored, NoSuchBoard> | Expired>(
      access,
      name,
      { timeoutMs },
      async (board, day) => {
        const isWindow = period === null || board.windows.includes(period.window);
        if (!isWindow) return await missingWindow(access, name, board, timeoutMs);
        const ranking = period === null ? FOREVER : rankingOfPeriod(period, day, board.timeZone);
        if (ranking === null && day === dayOfStore) return { kind: "no_such_period" };
        if (ranking === null) {
          const storeNowMs = await clockOfStore(access, timeoutMs);
          dayOfStore = dayOf(storeNowMs, board.timeZone);
          return { kind: "other_day", storeNowMs };
        }
        return await sendSubmit(access.redis, keys, {
          board,
          day,
          mode,
          rankings: [ranking],
          keptIds: idsOf(board, day).filter((id) => id !== ranking.id),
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

const FOREVER: Ranking = { id: ALL_TIME, expiresAtMs: null };

const idsOf = (board: Board, day: number): readonly string[] => [
  ...openRankings(board, day).map(({ id }) => id),
  ...closedRankingIds(board, day),
];

/** Reads the store's clock, because the Worker's clock alone must not decide that a period has ended. */
async function clockOfStore({ redis }: LeaderboardAccess, timeoutMs: number): Promise<number> {
  return await decodedRead(async () => {
    const [seconds] = list(await redis.command(["TIME"], { timeoutMs }));
    return integer(seconds) * 1_000;
  });
}
