/** @module Adds a node's own error to the problem of a call that too few nodes have served. */
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { explainFailure } from "../../../shared/redis/explain-failure.ts";
import { ErrorReply } from "./problem.ts";
import { STORE_LIMITS } from "./store-limits.ts";

export function withNodeRejection(reply: ErrorReply, cause: unknown): ErrorReply {
  if (!(cause instanceof UpstreamError)) return reply;
  const { problem } = reply;
  // `completeProblem` explains the limits.
  if (STORE_LIMITS.has(cause.storeCode)) return new ErrorReply(problem, cause);
  return new ErrorReply(
    { ...problem, detail: `${problem.detail} A node ${explainFailure(cause)}.` },
    cause,
  );
}
