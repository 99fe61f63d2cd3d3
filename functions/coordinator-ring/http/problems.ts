import type { Rejection } from "../../../durable-objects/coordinator-ring/membership-changes.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RingFault } from "../../../shared/protocols/coordinator-ring/protocol-context.ts";
import { withNodeRejection } from "../../http/problems/node-rejection.ts";
import { defineProblems, ErrorReply } from "../../http/problems/problem.ts";
import { KNOWN_OUTAGE } from "../../http/problems/store-limits.ts";

const problem = defineProblems({
  // @error no_leader: The node that leads this key is not responding, or the ring is still being created. Retry in a
  //   few seconds, when a new leader should be elected, and [check the nodes](docs/on-call.md#respond-to-an-alert) if
  //   it persists.
  no_leader: {
    status: 503,
    title: "No leader",
    detail:
      "The leader node for this key is not responding, or the ring is still being set up on first use. A leader is chosen within seconds, so retry the request.",
    outcome: "not_applied",
  },
  // @error too_few_replicas: At least two of the key's three nodes are down or have lost their data. Bring them back
  //   and retry, or [recover the ring](docs/databases.md#lost-nodes) if they are empty or were restored.
  too_few_replicas: {
    status: 503,
    title: "Too few replicas",
    detail:
      "Fewer than two of this key's three replicas are responding. On first use, the nodes take a few seconds to set up, so retry. If this persists, find the failed nodes with GET /coordinator-ring/ring and bring them back.",
  },
  // @error stale_epoch: The key was moving to another leader or shard, and the deadline passed first. Retry, but
  //   [check the `outcome`](docs/guides/errors.md#find-out-whether-a-write-took-effect) of a write first.
  stale_epoch: {
    status: 421,
    title: "Stale epoch",
    detail:
      "The leader for this key has changed, and the Worker could not find the new one before the deadline. Retry the request.",
    retryable: true,
  },
  too_many_ops: {
    status: 503,
    title: "Too many writes to one key",
    detail:
      "The response to this write was lost, and the key has had too many other writes since to retry it safely. Read the key to see whether the write took effect.",
  },
});

const CODES = {
  NO_LEADER: "no_leader",
  TOO_FEW_REPLICAS: "too_few_replicas",
  CLOSED: "too_few_replicas",
  STALE_EPOCH: "stale_epoch",
  TOO_MANY_OPS: "too_many_ops",
} as const satisfies Record<RingFault, string>;

const CLOSED_DETAIL =
  'Two of this key\'s three replicas have lost their data, or were empty while a backup was being restored. The ring does not reopen by itself, because the remaining data may be out of date. Finish any restore, then send {"acceptLoss":true} to POST /coordinator-ring/recover.';

/** Maps a failure of the ring itself to an error response. */
export function explainRingFault(error: unknown): ErrorReply | null {
  const code = error instanceof UpstreamError ? CODES[error.storeCode as RingFault] : undefined;
  if (!(error instanceof UpstreamError) || code === undefined) return null;
  const { outcome, storeCode } = error;
  const reply = problem(code, {
    outcome,
    ...(error.fault === "circuit_open" && KNOWN_OUTAGE),
    ...(storeCode === "CLOSED" && { detail: CLOSED_DETAIL }),
  });
  const isShortage = storeCode === "NO_LEADER" || storeCode === "TOO_FEW_REPLICAS";
  return isShortage ? withNodeRejection(reply, error.cause) : reply;
}

export function noRingYet(): ErrorReply {
  return problem("no_leader", {
    detail:
      "The ring is being created, as happens on first use. Try again in a moment. If this persists, GET /coordinator-ring/ring/events shows what the ring is waiting for.",
  });
}

const REJECTIONS = {
  // @error operation_running: The ring is busy with another operation, such as adding a node. Wait until the operation
  //   named in `detail` is done.
  operation_running: { status: 409, title: "Another operation is running" },
  // @error already_member: The node or shard has already been added. Do nothing, unless you meant another id.
  already_member: { status: 409, title: "Node is already in the ring" },
  // @error unknown_node: The node is not in `REDIS_NODES`, or is not a member of the ring or quorum. Check the id, or
  //   retry once the deployment that adds it has finished.
  unknown_node: { status: 422, title: "Unknown node" },
  // @error would_lose_quorum: The change needs a node that is down, or would leave fewer than three
  //   nodes. Fix the nodes named in `detail`, or add another node first.
  would_lose_quorum: { status: 422, title: "Too few working nodes" },
} as const;

export function rejectedOperation({ code, detail }: Rejection): ErrorReply {
  if (code === "not_started") return noRingYet();
  return new ErrorReply({ ...REJECTIONS[code], code, detail, outcome: "not_applied" });
}
