/**
 * @module
 * The state of the ring as operators see it.
 */

import { hash32 } from "../../shared/kernel/encoding/hash32.ts";
import {
  hasQuorum,
  nodesOf,
  QUORUM,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import { PARTITIONS } from "../../shared/protocols/coordinator-ring/partition.ts";
import { VIRTUAL_NODES } from "../../shared/protocols/hash-ring/hash-ring.ts";
import { explainFailure, type Failures } from "../../shared/redis/explain-failure.ts";
import type { RingRows } from "./ring-rows.ts";
import type { PartitionRow } from "./round-context.ts";

export interface NodeState {
  readonly id: string;
  readonly state: "alive" | "suspect" | "down" | "joining" | "leaving";
  /** Why the node is down or suspect. */
  readonly detail?: string;
  readonly partitions: { readonly leader: number; readonly follower: number };
  readonly lastProbeAt: number | null;
  readonly probeMs: number | null;
}

export interface Location {
  readonly epoch: number;
  readonly leader: string;
  /** Nodes that are known to have all data. */
  readonly inSync: readonly string[];
  readonly replicas: readonly string[];
}

export function toLocation(rows: RingRows, row: PartitionRow): Location {
  const { epoch, leader, members } = row.current;
  return { epoch, leader, inSync: syncedNodes(rows, row), replicas: members };
}

/** Whether fewer than two nodes still have the data of the partition. Only an operator can reopen it. */
export function isLost({ current: { holders }, emptied }: PartitionRow): boolean {
  return holders.filter((node) => !emptied.includes(node)).length < QUORUM;
}

/**
 * Returns the nodes that have all data. Excludes a node that has lost it since the last copy, or has been down and may
 * have missed writes.
 */
export function syncedNodes(
  rows: RingRows,
  { synced, syncedAtMs, emptied }: PartitionRow,
): readonly string[] {
  return synced.filter((node) => !emptied.includes(node) && rows.node(node).sinceMs < syncedAtMs);
}

/**
 * Whether a node of the partition may lack data: it is down, has just returned, or is new or empty. A fenced partition
 * counts too, because a node's address may have changed, and nothing is known about the new database yet.
 */
function isIncomplete(rows: RingRows, row: PartitionRow): boolean {
  const synced = syncedNodes(rows, row);
  return row.isFenced || nodesOf(row.current).some((node) => !synced.includes(node));
}

export interface PartitionView {
  /** Null while the partition has no leader. */
  readonly leader: string | null;
  readonly state: "ok" | "degraded" | "no_leader" | "too_few_replicas" | "lost";
}

export interface PartitionViews {
  readonly epoch: number;
  /** Indexed by partition number. */
  readonly partitions: readonly PartitionView[];
}

/** Returns the leader and state of each partition from the stored rows, without querying any node. */
export function buildPartitionViews(rows: RingRows): PartitionViews {
  const partitions = rows.partitions.map((row) => buildPartitionView(rows, row));
  return { epoch: rows.metadata.epoch, partitions };
}

function buildPartitionView(rows: RingRows, row: PartitionRow): PartitionView {
  const { current, emptied, isFenced } = row;
  const { leader } = current;
  const isUsable = (node: string) => rows.node(node).state !== "down" && !emptied.includes(node);
  if (isLost(row)) return { leader: null, state: "lost" };
  if (isFenced || !isUsable(leader)) return { leader: null, state: "no_leader" };
  if (!hasQuorum(current, isUsable)) return { leader, state: "too_few_replicas" };
  return { leader, state: isIncomplete(rows, row) ? "degraded" : "ok" };
}

export interface RingState {
  readonly epoch: number;
  /** Changes when another node leads or stores a partition, not when a node is only suspect. */
  readonly checksum: string;
  readonly partitions: number;
  readonly virtualNodes: number;
  readonly nodes: readonly NodeState[];
  /** Number of partitions that are closed because fewer than two nodes have their data (`recovery.ts`). */
  readonly lost: number;
  /** Number of partitions whose data is still being copied. */
  readonly copying: number;
}

export function buildRingState(
  rows: RingRows,
  members: readonly string[],
  errors: Failures,
): RingState {
  const { partitions, metadata } = rows;
  const lastOperation = rows.operations.last();
  const runningOperation = lastOperation?.state === "running" ? lastOperation : null;
  const all = new Set([...members, ...partitions.flatMap(({ current }) => nodesOf(current))]);
  const nodes = [...all].sort().map((id): NodeState => {
    const { state, lastProbeAt, probeMs } = rows.node(id);
    const leader = partitions.filter(({ current }) => current.leader === id).length;
    const partitionCount = partitions.filter(({ current }) => nodesOf(current).includes(id)).length;
    const transitionState =
      runningOperation?.node === id && state !== "down"
        ? NODE_STATE_BY_OPERATION[runningOperation.kind]
        : undefined;
    const error = state === "alive" ? undefined : errors.get(id);
    return {
      id,
      state: transitionState ?? state,
      ...(error && { detail: `It ${explainFailure(error)}.` }),
      partitions: { leader, follower: partitionCount - leader },
      lastProbeAt,
      probeMs,
    };
  });
  const served = partitions.map(({ current }) => [current.leader, ...current.members].join(" "));
  return {
    epoch: metadata.epoch,
    checksum: hash32(served.join("\n")).toString(16).padStart(8, "0"),
    partitions: PARTITIONS,
    virtualNodes: VIRTUAL_NODES,
    nodes,
    lost: partitions.filter(isLost).length,
    copying: partitions.filter((row) => isIncomplete(rows, row)).length,
  };
}

const NODE_STATE_BY_OPERATION = {
  join: "joining",
  leave: "leaving",
  bootstrap: undefined,
} as const;
