import { NoAgreement } from "../../../shared/protocols/quorum-consistency/round-failure.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { problemsOf, type Refusal } from "../../http/problems/problem.ts";

/** The problems that only this pattern answers. The first four are the reasons of `NoAgreement`. */
export const refuse = problemsOf({
  contended: {
    status: 409,
    title: "Too much contention",
    detail: "Other calls kept changing this key until the deadline. Try again.",
    retryable: true,
  },
  deadline: {
    status: 504,
    title: "Deadline exceeded",
    detail:
      "There was not enough time for two nodes to agree. Allow more with the header Kv-Deadline-Ms.",
    retryable: true,
  },
  too_few_nodes: {
    status: 503,
    title: "Too few nodes",
    detail:
      "Two of the three nodes must answer and have their data, and fewer did. GET /quorum-consistency/keys/{key}/replicas shows the state of each node.",
    retryable: true,
  },
  other_members: {
    status: 503,
    title: "Nodes belong to other voters",
    detail:
      "The nodes hold the data of other voters than REDIS_NODES names. Name the former voters again, or delete all keys and start over: POST /quorum-consistency/bootstrap.",
    retryable: false,
  },
  unknown_node: {
    status: 422,
    title: "Unknown node",
    detail: "No voter has this id. GET /quorum-consistency/hints lists the voters.",
    outcome: "not_applied",
  },
});

/** Answers a `NoAgreement` that any route of the pattern has thrown. */
export function explainNoAgreement(error: unknown, { mutates }: EndpointSpec): Refusal | null {
  if (!(error instanceof NoAgreement)) return null;
  const { reason, outcome } = error;
  if (mutates) return refuse(reason, { outcome });
  // A read conflicts with nothing, so 409 would be wrong.
  return refuse(reason, reason === "contended" ? { status: 503 } : {});
}
