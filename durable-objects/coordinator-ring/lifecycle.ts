/**
 * @module
 * Creates and ends a ring. A coordinator without a ring reads the ring from the nodes, or creates a new ring. When an
 * operator deletes all keys, the ring ends and a new ring is created. The coordinator can crash at any point, because
 * each step is persisted before the next.
 */
import { orNull } from "../../shared/kernel/errors.ts";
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
  explainFailures,
  type Failures,
  findFailures,
} from "../../shared/redis/explain-failure.ts";
import { findBootstrapObstacle } from "../bootstrap-obstacle.ts";
import {
  type BootstrapPlan,
  type NodeStatuses,
  newestConfiguration,
  newRow,
  planBootstrap,
} from "./bootstrap.ts";
import { type Rejection, rejection } from "./membership-changes.ts";
import { prepareConfiguration } from "./prepare-configuration.ts";
import type { RingRows } from "./ring-rows.ts";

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
  const found = await readStatuses(deps);
  reportObstacle(deps, found.failures);
  if (rows.metadata.phase === "clearing") await clearEndedRing(deps, found);
  else if (rows.metadata.phase === "founding") await createRing(deps);
  else await recoverOrCreate(deps, found);
  return rows.metadata.phase === "ready";
}

interface NodeSurvey {
  readonly statuses: NodeStatuses;
  /** The configured nodes that have no status. */
  readonly failures: Failures;
}

async function readStatuses(deps: CoordinatorDeps): Promise<NodeSurvey> {
  const statuses = new Map<string, readonly (NodePartitionStatus | null)[]>();
  const failures = await findFailures(idsOf(deps), async (node) => {
    statuses.set(node, await deps.nodes.partitionStatus(node, ALL_PARTITIONS));
  });
  return { statuses, failures };
}

async function recoverOrCreate(
  deps: CoordinatorDeps,
  { statuses, failures }: NodeSurvey,
): Promise<void> {
  const { rows, configured, clock } = deps;
  const nodes = configured.map(({ id }) => id);
  const plan = planBootstrap(statuses, { nodes, partitions: ALL_PARTITIONS });
  switch (plan.kind) {
    case "waiting":
      return log(deps, "waiting", describeWait(failures));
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

function describeWait(failures: Failures): string {
  return failures.size > 0
    ? explainFailures(failures)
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
  rows.setMetadata({ phase: "ready" });
  log(deps, "founded", `on ${[...new Set(assignment.flat())].sort().join(", ")}`);
}

/**
 * Asks every node to promise to reject the ring's epochs, and calls `onEnded` in the step that ends the ring. If one
 * does not, it would resurrect its records, so the request is rejected and the ring keeps serving.
 */
export async function endRing(
  deps: CoordinatorDeps,
  onEnded: () => void,
): Promise<Rejection | null> {
  const { rows, nodes } = deps;
  const { phase } = rows.metadata;
  const rejectFor = (failures: Failures) => {
    const obstacle = findBootstrapObstacle(votersOf(deps).length, failures);
    return obstacle === null
      ? null
      : rejection("would_lose_quorum", `${obstacle} Nothing was deleted.`);
  };
  // Unlike a status, this probe also fails on a node that rejects writes.
  const unwritable = rejectFor(await findFailures(idsOf(deps), (node) => nodes.identity(node)));
  if (unwritable !== null) return unwritable;
  const { statuses, failures } = await readStatuses(deps);
  if (failures.size > 0) return rejectFor(failures);
  const promised = [...statuses.values()].flat().map((nodeStatus) => nodeStatus?.promised ?? 0);
  const epoch = Math.max(rows.metadata.epoch, ...promised) + 1;
  rows.setMetadata({ epoch });
  // If a node does not promise, the ring continues with a higher epoch.
  for (const row of rows.partitions) rows.savePartition({ ...row, isFenced: true });
  let hasPromisedAll = true;
  const unpromised = await findFailures([...statuses.keys()], async (node) => {
    const partitions = (statuses.get(node) ?? []).flatMap((known, partition) => {
      const newest = known === null ? null : newestConfiguration(statuses, partition);
      return newest === null ? [] : [{ partition, configuration: { ...newest, epoch } }];
    });
    const replies = partitions.length === 0 ? [] : await nodes.promise(node, { partitions });
    if (replies.some(({ kind }) => kind !== "promised")) hasPromisedAll = false;
  });
  if (unpromised.size > 0) return rejectFor(unpromised);
  // A concurrent recovery may have moved the ring to a higher epoch.
  if (!hasPromisedAll || rows.metadata.phase !== phase || rows.metadata.epoch !== epoch)
    return rejection(
      "operation_running",
      "The ring changed meanwhile. Nothing was deleted. Try again.",
    );
  rows.setMetadata({ phase: "clearing" });
  onEnded();
  return null;
}

const idsOf = ({ configured }: CoordinatorDeps) => configured.map(({ id }) => id);

const votersOf = ({ configured }: CoordinatorDeps) =>
  configured.filter(({ role }) => role === "voter").map(({ id }) => id);

export const DELETING = "Deleting all keys.";

/** Updates the `detail` of a running bootstrap with what it is waiting for now, if anything. */
function reportObstacle(deps: CoordinatorDeps, failures: Failures): void {
  const { operations } = deps.rows;
  const operation = operations.last();
  if (operation?.state !== "running" || operation.kind !== "bootstrap") return;
  const detail = findBootstrapObstacle(votersOf(deps).length, failures) ?? DELETING;
  if (operation.detail !== detail) operations.save({ ...operation, detail });
}

/** Deletes the data of a ring that has ended. The next ring begins when all nodes are empty. */
async function clearEndedRing(
  deps: CoordinatorDeps,
  { statuses, failures }: NodeSurvey,
): Promise<void> {
  const { rows, nodes } = deps;
  if (rows.partitions.length > 0) rows.clearPartitions();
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
  const isClear = failures.size === 0 && emptied.every((isNodeEmpty) => isNodeEmpty);
  if (isClear) rows.setMetadata({ phase: "new" });
}

/** Logs an event, unless it is identical to the last one. */
function log({ rows, clock }: CoordinatorDeps, kind: string, detail: string): void {
  const last = rows.lastEvent();
  if (last?.kind === kind && last.detail === detail) return;
  rows.log({ at: clock(), kind, node: null, partition: null, detail });
}

const toSeconds = (nowMs: number) => Math.floor(nowMs / 1_000);
