/**
 * @module
 * The problems that only the ring answers.
 */
import type { Refused } from "../../../durable-objects/coordinator-ring/membership-changes.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RingFault } from "../../../shared/protocols/coordinator-ring/protocol-context.ts";
import { problemsOf, Refusal } from "../../http/problems/problem.ts";

const refuse = problemsOf({
  no_leader: {
    status: 503,
    title: "No leader",
    detail:
      "The node that leads this key does not answer. Another node takes over within seconds: send the request again.",
    outcome: "not_applied",
  },
  too_few_replicas: {
    status: 503,
    title: "Too few replicas",
    detail:
      "Fewer than two of the three nodes that store this key answer. GET /coordinator-ring/ring shows the state of each node.",
  },
  stale_epoch: {
    status: 421,
    title: "Stale epoch",
    detail:
      "Another node leads this key now, and the Worker could not find out in time which one. Send the request again.",
    retryable: true,
  },
  too_many_ops: {
    status: 503,
    title: "Too many writes to one key",
    detail:
      "The response to this write was lost, and the write could not be repeated because the key had too many other writes. Read the key to see whether the write took effect.",
  },
});

const CODES = {
  NO_LEADER: "no_leader",
  TOO_FEW_REPLICAS: "too_few_replicas",
  STALE_EPOCH: "stale_epoch",
  TOO_MANY_OPS: "too_many_ops",
} as const satisfies Record<RingFault, string>;

/** Answers a failure of the ring itself. */
export function explainRingFault(error: unknown): Refusal | null {
  const code = error instanceof UpstreamError ? CODES[error.storeCode as RingFault] : undefined;
  if (!(error instanceof UpstreamError) || code === undefined) return null;
  return refuse(code, { outcome: error.outcome });
}

export function noRingYet(): Refusal {
  return refuse("no_leader", {
    detail:
      "The ring is being created. Try again in a moment. If this lasts, GET /coordinator-ring/ring/events says what the ring waits for.",
  });
}

const REFUSALS = {
  operation_running: { status: 409, title: "Another operation is running" },
  already_member: { status: 409, title: "Node is already in the ring" },
  unknown_node: { status: 422, title: "Unknown node" },
  would_lose_quorum: { status: 422, title: "Too few working nodes" },
} as const;

export function refusedOperation({ code, detail }: Refused): Refusal {
  if (code === "not_started") return noRingYet();
  return new Refusal({ ...REFUSALS[code], code, detail, outcome: "not_applied" });
}
