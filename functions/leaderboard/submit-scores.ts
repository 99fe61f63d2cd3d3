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
 * 5. The time at which scores were earned only selects the periods. It is no part of the fingerprint, so a retry with
 *    another time gets the first result.
 */
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { type CallerOperation, createOperation } from "../../shared/kernel/idempotency.ts";
import type { Board } from "./board-config.ts";
import { type LeaderboardContext, type NoSuchBoard, rememberBoard, withBoard } from "./context.ts";
import { closedRankingIds, openRankings, otherRankingIds } from "./open-rankings.ts";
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
 * windows in a time zone that is known from neither the cache nor the caller's definition. With `atMs`,
 * that applies to every board that is known from neither.
 *
 * @param caller null if the request has no idempotency key, in which case the caller's own retries are counted again
 * @param atMs when the scores were earned. A time that is ahead of the store's clock counts as now, which is the default
 */
export async function submitScores(
  context: LeaderboardContext,
  name: string,
  submissions: readonly Submission[],
  caller: CallerOperation | null,
  atMs?: number,
): Promise<SubmitScoresResult | AmbiguousOutcome> {
  const keys = boardKeys(context.space, name);
  const operation = createOperation(context.newId(), caller, () => fingerprint(submissions));
  const onAdopted = (board: Board) => rememberBoard(context, name, board);
  // Without a definition, the script picks a guess's windows by position, so none of them may be left out.
  const mayGuess = atMs === undefined || context.definition !== undefined;
  const { reply, mayHaveApplied } = await attemptWrite(
    "redis",
    context.attempts,
    ({ timeoutMs, expiresAtMs }) =>
      withBoard(context, name, { timeoutMs, mayGuess }, (board, day) => {
        const change = { ...describeChange(board, day, atMs), submissions, operation };
        return sendSubmit(context.redis, keys, { ...change, expiresAtMs, timeoutMs, onAdopted });
      }),
  );
  return reply.kind === "no_such_board" && mayHaveApplied ? { kind: "ambiguous" } : reply;
}

/** Describes the rankings that a submit changes on this day. */
export function describeChange(board: Board, day: number, atMs?: number) {
  const rankings = openRankings(board, day, atMs);
  return {
    board,
    day,
    mode: board.mode,
    rankings,
    // The usual submit updates every current period, so it need not compute them twice.
    otherRankingIds:
      atMs === undefined ? closedRankingIds(board, day) : otherRankingIds(board, day, rankings),
    membersMax: MEMBERS_MAX,
  };
}
