/**
 * @module
 * Typed wrapper for the submit script, which lays out its KEYS and ARGV.
 */
import type { Expired } from "../../../shared/kernel/attempts.ts";
import { type Operation, RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { integer, list, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { type Board, type Mode, parseBoard } from "../board-config.ts";
import type { Ranking } from "../open-rankings.ts";
import { flipForOrder } from "../score-encoding.ts";
import type { Submission } from "../submission/submission.ts";
import { formatDaySpan } from "../time-windows.ts";
import adoptSource from "./adopt-board.lua";
import type { BoardKeys } from "./keys.ts";
import { type Correction, decodeCorrection } from "./stale-config.ts";
import submitSource from "./submit.lua";
import { parseStoredResult, type StoredResult } from "./submit-result.ts";

export type SubmitOutcome =
  /** `isReplay`: this is the stored result of an earlier request with the same idempotency key. */
  | (StoredResult & { readonly isReplay: boolean })
  /** The idempotency key was already used with different scores. */
  | { readonly kind: "idempotency_mismatch" };

/** The reply to a submit that was sent with a guessed board. */
interface Adopted {
  readonly kind: "adopted";
  readonly board: Board;
  readonly outcome: SubmitOutcome;
}

export interface SubmitCall {
  readonly board: Board;
  readonly day: number;
  /** `keep` and `add` are for restores, and leave stored metadata unchanged. */
  readonly mode: Mode | "keep" | "add";
  /** The rankings to update. The result describes the first ranking. */
  readonly rankings: readonly Ranking[];
  /** The ids of the board's other retained rankings, which are not updated. */
  readonly otherRankingIds: readonly string[];
  readonly submissions: readonly Submission[];
  readonly operation: Operation;
  readonly membersMax: number;
  readonly expiresAtMs: number;
  readonly timeoutMs: number;
  /** Called with the stored board if `board` is a guess. */
  readonly onAdopted?: (board: Board) => void;
}

export async function sendSubmit(
  redis: RedisPort,
  keys: BoardKeys,
  call: SubmitCall,
): Promise<SubmitOutcome | Correction | Expired> {
  const { board, day, rankings, submissions, operation, expiresAtMs, timeoutMs } = call;
  const reply = await runSubmit(
    redis,
    [
      keys.operation(operation.id),
      keys.board,
      keys.metadata,
      keys.members,
      keys.sequence,
      ...rankings.map(({ id }) => keys.ranking(id)),
      ...(board.rankMode === "dense" ? rankings.map(({ id }) => keys.scores(id)) : []),
    ],
    [
      board.text,
      expiresAtMs,
      expiresAtMs + operation.resultTtlMs,
      expiresAtMs + RESULT_MARGIN_MS,
      operation.fingerprint,
      operation.nonce,
      formatDaySpan(day, board.timeZone),
      call.mode,
      board.tie,
      board.rankMode,
      call.membersMax,
      ` ${call.otherRankingIds.join(" ")} `,
      board.order,
      ...rankings.flatMap(({ id, expiresAtMs }) => [id, expiresAtMs ?? 0]),
      ...submissions.flatMap(({ member, score, metadata }) => [
        member,
        flipForOrder(score, board.order),
        metadata ?? "",
      ]),
    ],
    { timeoutMs },
  );
  if (reply.kind !== "adopted") return reply;
  call.onAdopted?.(reply.board);
  return reply.outcome;
}

const runSubmit = defineScript<
  [
    operation: string,
    board: string,
    metadata: string,
    members: string,
    sequence: string,
    ...rankings: string[],
  ],
  [
    board: string,
    expiresAtMs: number,
    answerUntilMs: number,
    refusalUntilMs: number,
    fingerprint: string,
    nonce: string,
    day: string,
    mode: string,
    tie: string,
    rankMode: string,
    membersMax: number,
    closedIds: string,
    order: string,
    ...rankingsThenScores: (string | number)[],
  ],
  SubmitOutcome | Adopted | Correction | Expired
>(withClock(adoptSource, submitSource), (reply) => {
  const [kind, storedResult, isReplay, board] = list(reply);
  if (kind === "mismatch") return { kind: "idempotency_mismatch" };
  if (kind !== "answer") return decodeCorrection(reply);
  const outcome = { ...parseStoredResult(text(storedResult)), isReplay: integer(isReplay) === 1 };
  return board ? { kind: "adopted", board: parseBoard(text(board)), outcome } : outcome;
});
