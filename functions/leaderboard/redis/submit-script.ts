/**
 * @module
 * Typed wrapper for the submit script: its KEYS and ARGV, its stored result, and the fingerprint of a submit.
 */
import type { Expired } from "../../../shared/kernel/attempts.ts";
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { type Operation, RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import { roundedJson } from "../../../shared/kernel/json/lossless-numbers.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { withTuples } from "../../../shared/redis/tuples.ts";
import { type Board, type Mode, parseBoard } from "../board-config.ts";
import type { Ranking } from "../open-rankings.ts";
import { flipForOrder, type Order } from "../score-encoding.ts";
import type { Submission } from "../submission.ts";
import { formatDaySpan } from "../time-windows.ts";
import adoptSource from "./adopt-board.lua";
import { type Correction, decodeCorrection } from "./corrections.ts";
import type { BoardKeys } from "./keys.ts";
import submitSource from "./submit.lua";
import membersSource from "./submit-members.lua";
import metadataSource from "./submit-metadata.lua";
import rankingsSource from "./submit-rankings.lua";
import resultSource from "./submit-result.lua";

const SUBMIT_SOURCE = withClock(
  withTuples(
    adoptSource,
    resultSource,
    membersSource,
    rankingsSource,
    metadataSource,
    submitSource,
  ),
);

export type SubmitOutcome =
  /** `isReplay`: this is the stored result of an earlier request with the same idempotency key. */
  | (StoredResult & { readonly isReplay: boolean })
  /** The idempotency key was already used with different scores. */
  | { readonly kind: "idempotency_mismatch" };

/** The reply to a submit that was sent with a guessed board. */
interface GuessedBoardReply {
  readonly kind: "adopted";
  readonly board: Board;
  readonly outcome: SubmitOutcome;
}

export interface SubmitCall {
  readonly board: Board;
  readonly day: number;
  /** `keep` and `add` are for restores, and leave stored metadata unchanged. */
  readonly mode: Mode | "keep" | "add";
  /** The score that the member must have in the first ranking, or null for none. */
  readonly ifScore?: number | null | undefined;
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
      ...rankings.map(({ id }) => keys.metadataOf(id)),
      ...call.otherRankingIds.flatMap((id) => [keys.ranking(id), keys.metadataOf(id)]),
    ],
    [
      board.text,
      expiresAtMs,
      expiresAtMs + operation.resultTtlMs,
      expiresAtMs + RESULT_MARGIN_MS,
      operation.fingerprint,
      operation.nonce,
      formatDaySpan(day, board.timeZone),
      formatMode(call),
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

function formatMode({ mode, ifScore, board }: SubmitCall): string {
  if (ifScore === undefined) return mode;
  return `${mode} ${ifScore === null ? "n" : flipForOrder(ifScore, board.order)}`;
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
    resultUntilMs: number,
    rejectionUntilMs: number,
    fingerprint: string,
    nonce: string,
    day: string,
    mode: string,
    tie: string,
    rankMode: string,
    membersMax: number,
    otherRankingIds: string,
    order: string,
    ...rankingsThenScores: (string | number)[],
  ],
  SubmitOutcome | GuessedBoardReply | Correction | Expired
>(SUBMIT_SOURCE, (reply) => {
  const [kind, storedResult, isReplay, board] = list(reply);
  if (kind === "mismatch") return { kind: "idempotency_mismatch" };
  if (kind !== "result") return decodeCorrection(reply);
  const outcome = { ...parseStoredResult(text(storedResult)), isReplay: integer(isReplay) === 1 };
  return board ? { kind: "adopted", board: parseBoard(text(board)), outcome } : outcome;
});

export interface SubmitResult {
  /** False if the mode is `best` and the all-time score is already as good or better. */
  readonly applied: boolean;
  readonly previous: number | null;
  readonly score: number;
  readonly rank: number;
  readonly total: number;
}

/**
 * The result of a submission, as it is stored for retries.
 *
 *     done <order> <applied> <previous or n> <score> <rank> <total>;...
 *     score_range <index>
 *     score_changed
 *     board_full
 *     board_full metadata
 *
 * Scores are in their stored form (`score-encoding.ts`). The order is stored with them, because a copy of the request
 * may arrive after the board has been recreated with the opposite order.
 */
export type StoredResult =
  | { readonly kind: "done"; readonly results: readonly SubmitResult[] }
  /** An increment would take the score out of range. `index` identifies that submission. */
  | { readonly kind: "score_range"; readonly index: number }
  /** The member's score is not `ifScore`. */
  | { readonly kind: "score_changed" }
  | { readonly kind: "board_full" }
  /** The store has no room for more metadata of this board. */
  | { readonly kind: "metadata_full" };

/** @throws MalformedReply if the text is not a stored result */
export function parseStoredResult(text: string): StoredResult {
  const [kind, detail, ...rest] = text.split(" ");
  if (kind === "board_full") return { kind: detail === "metadata" ? "metadata_full" : kind };
  if (kind === "score_changed") return { kind };
  if (kind === "score_range") return { kind, index: integer(detail) };
  if (kind !== "done" || (detail !== "desc" && detail !== "asc")) throw new MalformedReply();
  const results = rest.join(" ").split(";");
  return { kind, results: results.map((result) => parseSubmitResult(result, detail)) };
}

function parseSubmitResult(text: string, order: Order): SubmitResult {
  const [applied, previous, score, rank, total] = text.split(" ");
  return {
    applied: applied === "1",
    previous: previous === "n" ? null : flipForOrder(integer(previous), order),
    score: flipForOrder(integer(score), order),
    rank: integer(rank),
    total: integer(total),
  };
}

/**
 * Members that can be stored verbatim, because they are short and contain no space. This is part of the stored format,
 * so it must not follow changes to `PLAIN_NAME`.
 */
const PLAIN_MEMBER = /^[A-Za-z0-9._~:@-]{1,128}$/;

/**
 * Distinguishes different submits that use the same idempotency key. Contains no space. A fingerprint is stored for a
 * day with every submit, so it is short: plain text for a single score of a member with a plain name, and a hash
 * otherwise.
 */
export function fingerprint(submissions: readonly Submission[]): string {
  const [first] = submissions;
  const isShort = first !== undefined && submissions.length === 1 && first.metadata === null;
  if (isShort && PLAIN_MEMBER.test(first.member)) return `${first.member}=${first.score}`;
  return shortHash(
    submissions
      .map(
        ({ member, score, metadata }) =>
          `${escapeMember(member)} ${score} ${metadata === null ? "" : roundedJson(metadata)}`,
      )
      .join("\n"),
  );
}

/** Escapes spaces, so that a space always marks the end of the member. */
function escapeMember(member: string): string {
  return member.replaceAll("%", "%25").replaceAll(" ", "%20");
}
