/**
 * @module
 * Validates requests to add or remove a node, and tracks their progress.
 */
import { type Assignment, REPLICAS } from "../../shared/protocols/coordinator-ring/assignment.ts";
import { isStable } from "../../shared/protocols/coordinator-ring/configuration.ts";
import { explainFailures, type Failures } from "../../shared/redis/explain-failure.ts";
import type { PartitionRow } from "./round-context.ts";

export interface Operation {
  readonly id: string;
  readonly kind: "join" | "leave" | "bootstrap";
  /** Null if the operation affects the whole ring. */
  readonly node: string | null;
  readonly state: "running" | "done" | "failed";
  /** Number of partitions that have finished moving, out of `total`. */
  readonly moved: number;
  readonly total: number;
  readonly detail: string;
}

export type RejectionCode =
  "operation_running" | "already_member" | "unknown_node" | "would_lose_quorum" | "not_started";

export interface Rejection {
  readonly kind: "refused";
  readonly code: RejectionCode;
  readonly detail: string;
}

export type StartResult = Rejection | { readonly kind: "begun"; readonly operation: string };

export interface RingMembers {
  /**
   * False until the ring exists. Also false after the coordinator has lost its storage, until it has read the ring from
   * the nodes.
   */
  readonly isReady: boolean;
  readonly running: Operation | null;
  /** All nodes in `REDIS_NODES`. */
  readonly configured: readonly string[];
  readonly members: readonly string[];
  readonly down: Failures;
}

export function validateJoin(node: string, ring: RingMembers): Rejection | null {
  const { isReady, configured, members, down } = ring;
  if (!configured.includes(node)) {
    const detail = `REDIS_NODES has no node "${node}". Add it there, or use one of ${configured.join(", ")}.`;
    return rejection("unknown_node", detail);
  }
  if (!isReady) return rejectWhileRunning(ring, null) ?? rejectNotStarted();
  if (members.includes(node))
    return rejection(
      "already_member",
      `${node} is already in the ring, so there is no need to add it.`,
    );
  if (down.has(node)) {
    const detail = `${explainFailures(down)} No data can be copied to it until you fix that.`;
    return rejection("would_lose_quorum", detail);
  }
  return rejectWhileRunning(ring, { kind: "leave", node });
}

export function validateLeave(node: string, ring: RingMembers): Rejection | null {
  const { isReady, members, down } = ring;
  if (!isReady) return rejectWhileRunning(ring, null) ?? rejectNotStarted();
  if (!members.includes(node)) {
    const detail = `The ring has no node "${node}". Use one of ${members.join(", ")}.`;
    return rejection("unknown_node", detail);
  }
  const remaining = members.filter((member) => member !== node);
  if (remaining.length < REPLICAS) {
    const detail = `The ring needs ${REPLICAS} nodes, and only ${remaining.length} would be left. Add another node first: POST /coordinator-ring/nodes.`;
    return rejection("would_lose_quorum", detail);
  }
  const failing = new Map([...down].filter(([member]) => remaining.includes(member)));
  if (failing.size > 0) {
    const detail = `${explainFailures(failing)} Removing ${node} would leave some keys with a single working replica. Fix those nodes first, or remove them instead.`;
    return rejection("would_lose_quorum", detail);
  }
  return rejectWhileRunning(ring, { kind: "join", node });
}

/**
 * Rejects a request while another operation is running.
 * @param undoneOperation the operation that the request undoes. If it is running, it is cancelled instead, because it may be
 * waiting for a node that never returns.
 */
function rejectWhileRunning(
  { running }: RingMembers,
  undoneOperation: Pick<Operation, "kind" | "node"> | null,
): Rejection | null {
  if (running === null) return null;
  if (running.kind === undoneOperation?.kind && running.node === undoneOperation.node) return null;
  const description = running.node === null ? running.kind : `${running.kind} of ${running.node}`;
  const detail = `The ${description} is still running. Wait until GET /coordinator-ring/operations/${running.id} shows that it is done.`;
  return rejection("operation_running", detail);
}

/** Rejects a recovery because the failing nodes may have data that no other node has. */
export function rejectRecovery(failures: Failures): Rejection {
  const detail = `${explainFailures(failures)} Fix those nodes, give them an empty database, or remove them from REDIS_NODES.`;
  return rejection("would_lose_quorum", detail);
}

/** Returns the running operation with its progress updated, and with the nodes that it may be waiting for. */
export function withProgress(
  operation: Operation,
  partitions: readonly PartitionRow[],
  { assignment, down }: { readonly assignment: Assignment; readonly down: Failures },
): Operation {
  const isDone = ({ partition, current }: PartitionRow) => {
    const targetMembers = assignment[partition] ?? [];
    return isStable(current) && current.members.every((node) => targetMembers.includes(node));
  };
  const remaining = partitions.filter((row) => !isDone(row)).length;
  if (remaining === 0)
    return { ...operation, moved: operation.total, state: "done", detail: "Done." };
  const moved = Math.max(0, operation.total - remaining);
  const detail = `Partitions still to copy: ${remaining}. ${explainFailures(down)}`.trimEnd();
  return detail === operation.detail ? operation : { ...operation, moved, detail };
}

export function rejectNotStarted(): Rejection {
  return rejection("not_started", "The ring is being created. Try again in a moment.");
}

export function rejection(code: RejectionCode, detail: string): Rejection {
  return { kind: "refused", code, detail };
}
