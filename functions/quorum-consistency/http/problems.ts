import { subrequestLimitError } from "../../../shared/kernel/errors.ts";
import { NoAgreement } from "../../../shared/protocols/quorum-consistency/round-failure.ts";
import { isFull } from "../../../shared/redis/even-if-full.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { dependencyUnavailable } from "../../http/problems/common-problems.ts";
import { withNodeRejection } from "../../http/problems/node-rejection.ts";
import { defineProblems, ErrorReply } from "../../http/problems/problem.ts";

/** Problem responses specific to this pattern. The first four are reasons of `NoAgreement`. */
export const problem = defineProblems({
  // @error contended: Concurrent writes to the key kept conflicting with this call. Retry, but
  //   [check the `outcome`](docs/guides/errors.md#find-out-whether-a-write-took-effect) of a write first.
  contended: {
    status: 409,
    title: "Too much contention",
    detail:
      "Concurrent writes to this key kept conflicting with this request until its deadline. Try again.",
    retryable: true,
  },
  deadline: {
    status: 504,
    title: "Deadline exceeded",
    detail:
      "The deadline passed before a quorum of two nodes agreed. Retry, or allow more time with the Kv-Deadline-Ms header.",
    retryable: true,
  },
  too_few_nodes: {
    status: 503,
    title: "Too few nodes",
    detail:
      "No quorum: fewer than two of the three nodes are responding with their data intact. On first use, the nodes take a few seconds to set up, so retry. If this persists, find the failed nodes with GET /quorum-consistency/keys/{key}/replicas and bring them back. If a deploy has changed their IDs or addresses in REDIS_NODES, undo that.",
    retryable: true,
  },
  // @error other_members: The first three voters in `REDIS_NODES` have other ids than when the keys were written. List
  //   the previous ids again. To replace a database, keep its id and [move the node](docs/databases.md#move-a-node).
  other_members: {
    status: 503,
    title: "Voters do not match the stored data",
    detail:
      'The first three voters in REDIS_NODES have other ids than when the keys were written. Nothing was deleted: list the previous ids first again. To replace a database, keep its id and follow "Move a node" in docs/databases.md.',
    retryable: false,
  },
  would_lose_quorum: {
    status: 422,
    title: "Too few working nodes",
    detail: "A bootstrap needs every node.",
    outcome: "not_applied",
  },
  unknown_node: {
    status: 422,
    title: "Unknown node",
    detail: "No voter has this id. GET /quorum-consistency/hints lists the voters.",
    outcome: "not_applied",
  },
});

/** Maps a `NoAgreement` from any of the pattern's routes to an error response. */
export function explainNoAgreement(error: unknown, { mutates }: EndpointSpec): ErrorReply | null {
  if (!(error instanceof NoAgreement)) return null;
  const { reason, outcome, cause } = error;
  if (reason === "subrequest_limit") {
    return dependencyUnavailable(subrequestLimitError("redis", outcome));
  }
  if (cause !== undefined && isFull(cause))
    return new ErrorReply(dependencyUnavailable(cause.withOutcome(outcome)).problem, cause);
  if (mutates) return withNodeRejection(problem(reason, { outcome }), cause);
  // A read conflicts with nothing, so 409 would be wrong.
  return withNodeRejection(problem(reason, reason === "contended" ? { status: 503 } : {}), cause);
}
