/**
 * @module
 * Submits scores.
 *
 * Invariants:
 * 1. A submit changes the all-time ranking and the window rankings atomically. A batch is one submit, and has the same
 *    results as submitting its scores one after another.
 * 2. A submit takes effect at most once, no matter how often or how late its duplicates arrive. Every duplicate gets
 *    the first result. A rejection is stored like any other result, so it stays final even if an earlier attempt is
 *    still in flight.
 * 3. An attempt that was sent before a reset never takes effect after it, because it carries the board's revision.
 * 4. A stored result belongs to one revision of the board. After a reset, a new request with the same idempotency key
 *    is a new submit, so a retry after a lost response counts once on the new board.
 */
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { type CallerOperation, createOperation } from "../../shared/kernel/idempotency.ts";
import type { Board } from "./board-config.ts";
import { type LeaderboardContext, type NoSuchBoard, rememberBoard, withBoard } from "./context.ts";
import { closedRankingIds, openRankings } from "./open-rankings.ts";
import { boardKeys } from "./redis/keys.ts";
import { fingerprint, type SubmitOutcome, sendSubmit } from "./redis/submit-script.ts";
import type { Submission } from "./submission.ts";

/**
 * Maximum number of members per board, beyond which new members are rejected. A full board takes 110 to 730 MB in
 * Redis.
 */
export const MEMBERS_MAX = 1_000_000;

export type SubmitScoresResult = SubmitOutcome | NoSuchBoard;

/** The board no longer exists, and an earlier attempt whose reply was lost may have been applied to it. */
export interface AmbiguousOutcome {
  readonly kind: "ambiguous";
}

/**
 * Submits 1 to 100 scores atomically. Takes one round trip, or two if the cached board is outdated, or if the board has
 * windows in a time zone that is known from neither the cache nor the caller's definition.
 *
 * @param caller null if the request has no idempotency key, in which case the caller's own retries are counted again
 */
export async function submitScores(
  context: LeaderboardContext,
  name: string,
  submissions: readonly Submission[],
  caller: CallerOperation | null,
): Promise<SubmitScoresResult | AmbiguousOutcome> {
  const keys = boardKeys(context.space, name);
  const operation = createOperation(context.newId(), caller, () => fingerprint(submissions));
  const onAdopted = (board: Board) => rememberBoard(context, name, board);
  const { reply, wasAmbiguous } = await attemptWrite(
    "redis",
    context.attempts,
    ({ timeoutMs, expiresAtMs }) =>
      withBoard(context, name, { timeoutMs, mayGuess: true }, (board, day) => {
        const change = { ...describeChange(board, day), submissions, operation };
        return sendSubmit(context.redis, keys, { ...change, expiresAtMs, timeoutMs, onAdopted });
      }),
  );
  return reply.kind === "no_such_board" && wasAmbiguous ? { kind: "ambiguous" } : reply;
}

/** Describes the rankings that a submit changes on this day. */
export const describeChange = (board: Board, day: number) => ({
  board,
  day,
  mode: board.mode,
  rankings: openRankings(board, day),
  otherRankingIds: closedRankingIds(board, day),
  membersMax: MEMBERS_MAX,
});
