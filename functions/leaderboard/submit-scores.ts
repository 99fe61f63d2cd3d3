/**
 * @module
 * Submitting scores.
 *
 * Invariants:
 *
 * 1. A submit changes the all-time ranking and those of the windows together, or none of them. A batch is one
 *    submit; its results are those of submitting its scores one after another.
 * 2. A submit takes effect at most once, however often and however late duplicates of it arrive. Every duplicate gets
 *    the first result. A rejection is stored like any other result, so it stays final even if an earlier attempt is
 *    still in flight.
 * 3. An attempt that was sent before a reset never takes effect after it: it names the board's revision.
 * 4. A stored result belongs to one revision of the board. After a reset, a new request with the same idempotency key
 *    is a new submit. So a retry after a lost response counts once on the new board.
 */
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { type CallerOperation, createOperation } from "../../shared/kernel/idempotency.ts";
import type { Board } from "./board-config.ts";
import { type LeaderboardAccess, type NoSuchBoard, rememberBoard, withBoard } from "./context.ts";
import { closedRankingIds, openRankings } from "./open-rankings.ts";
import { fingerprint } from "./redis/fingerprint.ts";
import { boardKeys } from "./redis/keys.ts";
import { type SubmitOutcome, sendSubmit } from "./redis/submit-script.ts";
import type { Submission } from "./submission/submission.ts";

/** A board of this size takes 110 to 730 MB in Redis. Beyond it new members are refused. */
export const MEMBERS_MAX = 1_000_000;

export type Submitted = SubmitOutcome | NoSuchBoard;

/** There is no such board any more, and an earlier attempt without an answer may have been applied to it. */
export interface Ambiguous {
  readonly kind: "ambiguous";
}

/**
 * Submits 1 to 100 scores, all or none. One round trip. It takes two if the cached board is outdated, or if the board has
 * windows in a time zone that neither the cache nor the caller's definition has named.
 *
 * @param caller null when the request has no idempotency key: the caller's own repeats then count again
 */
export async function submitScores(
  access: LeaderboardAccess,
  name: string,
  submissions: readonly Submission[],
  caller: CallerOperation | null,
): Promise<Submitted | Ambiguous> {
  const keys = boardKeys(access.space, name);
  const operation = createOperation(access.newId(), caller, () => fingerprint(submissions));
  const onAdopted = (board: Board) => rememberBoard(access, name, board);
  const { reply, wasAmbiguous } = await attemptWrite(
    "redis",
    access.attempts,
    ({ timeoutMs, expiresAtMs }) =>
      withBoard(access, name, { timeoutMs, mayGuess: true }, (board, day) => {
        const change = { ...changeOf(board, day), submissions, operation };
        return sendSubmit(access.redis, keys, { ...change, expiresAtMs, timeoutMs, onAdopted });
      }),
  );
  return reply.kind === "no_such_board" && wasAmbiguous ? { kind: "ambiguous" } : reply;
}

/** What a submit changes on this day. */
export const changeOf = (board: Board, day: number) => ({
  board,
  day,
  mode: board.mode,
  rankings: openRankings(board, day),
  keptIds: closedRankingIds(board, day),
  membersMax: MEMBERS_MAX,
});
