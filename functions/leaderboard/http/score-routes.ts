import { assert } from "../../../shared/kernel/assert.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { idempotencyMismatch, invalid } from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { empty, json } from "../../http/reply.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { toTimeMs } from "../../http/request/time.ts";
import type { SubmitResult } from "../redis/submit-script.ts";
import { type RestoreResult, restoreScores } from "../restore-scores.ts";
import { SCORE_MAX } from "../score-encoding.ts";
import {
  findTimeProblem,
  type InvalidSubmission,
  type Submission,
  type SubmissionInput,
  validateSubmission,
} from "../submission.ts";
import { type AmbiguousOutcome, type SubmitScoresResult, submitScores } from "../submit-scores.ts";
import { RESTORE, SUBMIT, SUBMIT_BATCH } from "./endpoints.ts";
import { findNonIntegerScores, withExactMetadata } from "./exact-numbers.ts";
import { reject } from "./problems.ts";
import { createContext } from "./request-context.ts";

const SUM_OUT_OF_RANGE = `must not take the score of the member below -${SCORE_MAX} or above ${SCORE_MAX}`;

/** Returns the path of a score in the request, for error messages. */
type ScorePath = (index: number) => string;
const batchScorePath: ScorePath = (index) => `body.scores.${index}`;

export const scoreRoutes = [
  endpoint("POST /boards/{board}/scores", SUBMIT, async (call) => {
    const { board } = call.params;
    const { at } = call.body;
    const given = [call.body];
    const results = await submit(call, { board, scope: "scores", given, at, path: () => "body" });
    if (results instanceof ErrorReply) return results;
    const [result] = results;
    assert(result !== undefined, "a submit has a result for each score");
    return json(result, 200);
  }),
  endpoint("POST /boards/{board}/scores/batch", SUBMIT_BATCH, async (call) => {
    const { board } = call.params;
    const { scores: given, at } = call.body;
    const results = await submit(call, {
      board,
      scope: "scores/batch",
      given,
      at,
      path: batchScorePath,
    });
    return results instanceof ErrorReply ? results : json({ results }, 200);
  }),
  endpoint("POST /boards/{board}/restore", RESTORE, async (call) => {
    const { board } = call.params;
    const { scores, window, endsAt, ...options } = call.body;
    const submissions = validateSubmissions(call, scores, batchScorePath);
    if (submissions instanceof ErrorReply) return submissions;
    const period = window && endsAt !== undefined ? { window, endsAtMs: endsAt } : null;
    const restored = await restoreScores(createContext(call), board, submissions, period, options);
    if (restored.kind !== "done") return rejectScores(restored, batchScorePath);
    if (restored.isReplay) call.setHeader("Idempotency-Replayed", "true");
    return empty(204);
  }),
];

interface SubmitCall {
  readonly board: string;
  /** The scope within which an idempotency key is unique: the last part of the path. */
  readonly scope: string;
  readonly given: readonly SubmissionInput[];
  readonly at: number | string | undefined;
  readonly path: ScorePath;
}

/** Submits the scores, and returns their results or the rejection. */
async function submit(
  call: Call,
  { board, scope, given, at, path }: SubmitCall,
): Promise<readonly SubmitResult[] | ErrorReply> {
  const submissions = validateSubmissions(call, given, path);
  if (submissions instanceof ErrorReply) return submissions;
  const context = createContext(call);
  const atMs = at === undefined ? undefined : toTimeMs(at);
  const message = atMs === undefined ? null : findTimeProblem(atMs, context.attempts.clock());
  if (message !== null) return invalid("bad_body", [{ at: "body.at", message }]);
  const idempotencyKey = call.header(IDEMPOTENCY_KEY.name);
  const caller = idempotencyKey === undefined ? null : { idempotencyKey, scope };
  const submitted = await submitScores(context, board, submissions, caller, atMs);
  if ("isReplay" in submitted && submitted.isReplay) call.setHeader("Idempotency-Replayed", "true");
  return submitted.kind === "done" ? submitted.results : rejectScores(submitted, path);
}

/** Validates the submissions, and returns them in storable form or the rejection of the first invalid one. */
function validateSubmissions(
  call: Call,
  given: readonly SubmissionInput[],
  path: ScorePath,
): readonly Submission[] | ErrorReply {
  const submissions: Submission[] = [];
  for (const [index, score] of withExactMetadata(given, call.bodyText).entries()) {
    const submission = validateSubmission(score);
    if ("kind" in submission) return rejectInvalid(path(index), submission);
    submissions.push(submission);
  }
  const [nonIntegerIndex] = findNonIntegerScores(call.bodyText);
  if (nonIntegerIndex === undefined) return submissions;
  return reject("score_range", {
    errors: [{ at: `${path(nonIntegerIndex)}.score`, message: "must be an integer" }],
  });
}

type Rejection = Exclude<
  SubmitScoresResult | RestoreResult | AmbiguousOutcome,
  { readonly kind: "done" }
>;

function rejectScores(rejection: Rejection, path: ScorePath): ErrorReply {
  switch (rejection.kind) {
    case "score_range":
      return reject("score_range", {
        errors: [{ at: `${path(rejection.index)}.score`, message: SUM_OUT_OF_RANGE }],
      });
    case "idempotency_mismatch":
      return idempotencyMismatch();
    default:
      return reject(rejection.kind);
  }
}

/** @param path the path of the invalid submission in the request */
export function rejectInvalid(path: string, { kind, at, message }: InvalidSubmission): ErrorReply {
  const error = { at: `${path}.${at}`, message };
  switch (kind) {
    case "score_range":
      return reject("score_range", { errors: [error] });
    case "metadata_too_large":
      return reject("too_large", { errors: [error] });
    case "bad_metadata":
      return invalid("bad_body", [error]);
  }
}
