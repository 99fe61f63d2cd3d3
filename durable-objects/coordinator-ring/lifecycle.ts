/**
 * @module
 * Creates and ends a ring. A coordinator without a ring reads the ring from the nodes, or creates a new ring. When an
 * operator deletes all keys, the ring ends and a new ring is created. The coordinator can crash at any point, because
 * each step is persisted before the next.
 */
import type { Clock } from "../../shared/kernel/time.ts";
import {
  assign,
  REPLICAS,
  withBalancedLeaders,
} from "../../shared/protocols/coordinator-ring/assignment.ts";
import { withPromises } from "../../shared/protocols/coordinator-ring/configuration.ts";
import type {
  NodePartitionStatus,
  RingMaintenance,
} from "../../shared/protocols/coordinator-ring/node-interface.ts";
import { PARTITIONS } from "../../shared/protocols/coordinator-ring/partition.ts";
import {
  type BootstrapPlan,
  type NodeStatuses,
  newestConfiguration,
  newRow,
  planBootstrap,
} from "./bootstrap.ts";
import { prepareConfiguration } from "./prepare-configuration.ts";
import type { RingRows } from "./ring-rows.ts";
import { orNull } from "./round-context.ts";

export interface CoordinatorDeps {
  readonly rows: RingRows;
  readonly nodes: RingMaintenance;
  /** All nodes in `REDIS_NODES`. A new ring consists of its voters. */
  readonly configured: readonly {
    readonly id: string;
    readonly role: "voter" | "spare";
    readonly url: string;
  }[];
  readonly clock: Clock;
  readonly newId: () => string;
  /** How long a node may take, judging also by responses that came after their timeout. Default: 0. */
  readonly expectedMs?: (node: string) => number;
}

const ALL_PARTITIONS = Array.from({ length: PARTITIONS }, (_, partition) => partition);

/** Runs the next bootstrap step. Returns true once the ring is ready to serve. */
export async function bootstrapRing(deps: CoordinatorDeps): Promise<boolean> {
  const { rows } = deps;
  const statuses = await readStatuses(deps);
  reportObstacle(deps, unresponsiveNodes(deps, statuses));
  if (rows.metadata.phase === "clearing") await clearEndedRing(deps, statuses);
  else if (rows.metadata.phase === "founding") await createRing(deps);
  else await recoverOrCreate(deps, statuses);
  return rows.metadata.phase === "ready";
}

async function readStatuses({ nodes, configured }: CoordinatorDeps): Promise<NodeStatuses> {
  const statuses = new Map<string, readonly (NodePartitionStatus | null)[]>();
  const readStatus = async ({ id }: { readonly id: string }) => {
    const nodeStatus = await orNull(() => nodes.partitionStatus(id, ALL_PARTITIONS));
    if (nodeStatus !== null) statuses.set(id, nodeStatus);
  };
  await Promise.all(configured.map(readStatus));
  return statuses;
}

async function recoverOrCreate(deps: CoordinatorDeps, statuses: NodeStatuses): Promise<void> {
  const { rows, configured, clock } = deps;
  const nodes = configured.map(({ id }) => id);
  const plan = planBootstrap(statuses, { nodes, partitions: ALL_PARTITIONS });
  switch (plan.kind) {
    case "waiting":
      return log(deps, "waiting", describeWait(plan.silent));
    case "recover":
      return restoreRing(deps, plan);
    case "create": {
      const voters = votersOf(deps);
      if (voters.length < REPLICAS) {
        return log(
          deps,
          "waiting",
          `REDIS_NODES has fewer than ${REPLICAS} nodes with the role voter`,
        );
      }
      // Fewer than one epoch is used per second, so starting at the current Unix time never reuses an epoch, even after
      // all storage was lost.
      const epoch = Math.max(rows.metadata.epoch + 1, toSeconds(clock()));
      rows.setMetadata({ phase: "founding", epoch, assignment: assign(voters) });
      return await createRing(deps);
    }
  }
}

function describeWait(unresponsive: readonly string[]): string {
  return unresponsive.length > 0
    ? `these nodes are not responding: ${unresponsive.join(", ")}`
    : "the data of some keys is missing on all nodes: restore a node from a backup, or delete all keys with POST /coordinator-ring/bootstrap";
}

function restoreRing(
  deps: CoordinatorDeps,
  { rows: known, epoch }: BootstrapPlan & { kind: "recover" },
) {
  const { rows, clock } = deps;
  for (const row of known) rows.savePartition(row);
  // Rebalance the leaders, because some nodes may lead only as the result of a failover.
  const assignment = withBalancedLeaders(
    known.map(({ current: { leader, members } }) => [
      leader,
      ...members.filter((node) => node !== leader),
    ]),
  );
  rows.setMetadata({ phase: "ready", epoch: Math.max(epoch, toSeconds(clock())), assignment });
  log(deps, "recovered", "read from the nodes");
}

async function createRing(deps: CoordinatorDeps): Promise<void> {
  const { rows, nodes, newId } = deps;
  const { epoch, assignment } = rows.metadata;
  const changes = assignment.map((members, partition) => {
    const next = { epoch, leader: members[0] ?? "", holders: members, members };
    return { partition, next, newcomers: members };
  });
  await prepareConfiguration({ nodes, newId, isFounding: true }, changes);
  const promised = changes.map((change) => ({ ...change, newcomers: [] }));
  const { ready, emptied, newestEpoch, hasPromised } = await prepareConfiguration(
    { nodes, newId },
    promised,
  );
  if (newestEpoch > epoch) return rows.setMetadata({ phase: "new" });
  if (ready.length < PARTITIONS || emptied.length > 0) return;
  for (const { partition, next } of changes) {
    const promised = next.members.filter((node) => hasPromised(node, partition));
    rows.savePartition(newRow(partition, withPromises(next, promised)));
  }
  // A new ring has no keys, which satisfies any pending request to delete them all.
  rows.setMetadata({ phase: "ready", isUnwanted: false });
  log(deps, "founded", `on ${[...new Set(assignment.flat())].sort().join(", ")}`);
}

/**
 * Ends the ring once every node has promised to reject the ring's epochs. Until then, nothing is deleted and the ring
 * keeps serving. A node that had not promised would resurrect its records. It also waits while there are too few voters
 * for a new ring.
 * @param down nodes that are known to be unavailable
 */
export async function endRing(deps: CoordinatorDeps, down: readonly string[]): Promise<void> {
  const { rows, nodes, configured } = deps;
  const { phase } = rows.metadata;
  const unavailable = configured.map(({ id }) => id).filter((node) => down.includes(node));
  if (unavailable.length > 0 || votersOf(deps).length < REPLICAS)
    return reportObstacle(deps, unavailable);
  const statuses = await readStatuses(deps);
  const unresponsive = unresponsiveNodes(deps, statuses);
  reportObstacle(deps, unresponsive);
  if (unresponsive.length > 0) return;
  const promised = [...statuses.values()].flat().map((nodeStatus) => nodeStatus?.promised ?? 0);
  const epoch = Math.max(rows.metadata.epoch, ...promised) + 1;
  rows.setMetadata({ epoch });
  // If a node does not promise, the ring continues with a higher epoch.
  for (const row of rows.partitions) rows.savePartition({ ...row, isFenced: true });
  const requestPromises = async ([node, nodeStatus]: [
    string,
    readonly (NodePartitionStatus | null)[],
  ]) => {
    const partitions = nodeStatus.flatMap((known, partition) => {
      const newest = known === null ? null : newestConfiguration(statuses, partition);
      return newest === null ? [] : [{ partition, configuration: { ...newest, epoch } }];
    });
    const replies = partitions.length === 0 ? [] : await nodes.promise(node, { partitions });
    return replies.every(({ kind }) => kind === "promised");
  };
  const replies = await Promise.all(
    [...statuses].map((entry) => orNull(() => requestPromises(entry))),
  );
  // A concurrent round may have moved the ring to a higher epoch.
  const isRingUnchanged = rows.metadata.phase === phase && rows.metadata.epoch === epoch;
  if (isRingUnchanged && replies.every((hasPromisedAll) => hasPromisedAll === true)) {
    rows.setMetadata({ phase: "clearing", isUnwanted: false });
  }
}

const unresponsiveNodes = ({ configured }: CoordinatorDeps, statuses: NodeStatuses) =>
  configured.map(({ id }) => id).filter((node) => !statuses.has(node));

const votersOf = ({ configured }: CoordinatorDeps) =>
  configured.filter(({ role }) => role === "voter").map(({ id }) => id);

/** Updates the `detail` of a running bootstrap with what it is waiting for now, if anything. */
function reportObstacle(deps: CoordinatorDeps, unresponsive: readonly string[]): void {
  const { operations } = deps.rows;
  const operation = operations.last();
  if (operation?.state !== "running" || operation.kind !== "bootstrap") return;
  const detail = describeBootstrap(votersOf(deps), unresponsive);
  if (operation.detail !== detail) operations.save({ ...operation, detail });
}

function describeBootstrap(voters: readonly string[], unresponsive: readonly string[]): string {
  if (voters.length < REPLICAS)
    return "A new ring needs three voters in REDIS_NODES. Add an empty database for each missing one. All keys are deleted as soon as you do.";
  if (unresponsive.length === 0) return "Deleting all keys.";
  return `These nodes are not responding: ${unresponsive.join(", ")}. Start them, or give them new, empty databases in REDIS_NODES.`;
}

/** Deletes the data of a ring that has ended. The next ring begins when all nodes are empty. */
async function clearEndedRing(deps: CoordinatorDeps, statuses: NodeStatuses): Promise<void> {
  const { rows, nodes } = deps;
  if (rows.partitions.length > 0) rows.clearPartitions();
  const unresponsive = unresponsiveNodes(deps, statuses);
  const clearNode = async ([node, nodeStatus]: [
    string,
    readonly (NodePartitionStatus | null)[],
  ]) => {
    let isClear = true;
    for (const [partition, known] of nodeStatus.entries()) {
      if (known === null) continue;
      const epoch = Math.max(known.promised, rows.metadata.epoch);
      const reply = await orNull(() => nodes.forget(node, { partition, epoch }));
      if (reply !== "forgotten") isClear = false;
    }
    return isClear;
  };
  const emptied = await Promise.all([...statuses].map(clearNode));
  const isClear = unresponsive.length === 0 && emptied.every((isNodeEmpty) => isNodeEmpty);
  if (isClear) rows.setMetadata({ phase: "new" });
}

/** Logs an event, unless it is identical to the last one. */
function log({ rows, clock }: CoordinatorDeps, kind: string, detail: string): void {
  const last = rows.lastEvent();
  if (last?.kind === kind && last.detail === detail) return;
  rows.log({ at: clock(), kind, node: null, partition: null, detail });
}

const toSeconds = (nowMs: number) => Math.floor(nowMs / 1_000);
