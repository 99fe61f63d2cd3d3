/**
 * @module
 * Reopens partitions that have lost their data on two nodes, after an operator has accepted the loss.
 *
 * Two nodes become the holders: one that still has its data, and one that is empty or was restored from a backup. For
 * each key, the newer of their two records wins, as after an election. With three holders, two old backups would
 * outvote the node that still has its data.
 */
import { REPLICAS } from "../../shared/protocols/coordinator-ring/assignment.ts";
import {
  nodesOf,
  QUORUM,
  withPromises,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import {
  EMPTY_DIGEST,
  type NodePartitionStatus,
} from "../../shared/protocols/coordinator-ring/node-interface.ts";
import { type Failures, findFailures } from "../../shared/redis/explain-failure.ts";
import { newRow } from "./bootstrap.ts";
import { inspectNode } from "./maintenance-round.ts";
import { type Change, prepareConfiguration } from "./prepare-configuration.ts";
import { isLost } from "./ring-state.ts";
import type { PartitionRow, RoundDeps } from "./round-context.ts";

export interface RecoveryResult {
  readonly kind: "recovered";
  /** Number of partitions that were reopened. */
  readonly recovered: number;
  /** Number of partitions that stay closed, because no node has any of their data. */
  readonly lost: number;
}

/** These nodes have failed, and may have data that no other node has. Nothing was changed. */
export interface UnresponsiveNodes {
  readonly kind: "silent";
  readonly failures: Failures;
}

type Deps = Pick<RoundDeps, "ledger" | "nodes" | "newId" | "targetFor">;
/** Each node's status of the lost partitions. */
type NodeStatuses = ReadonlyMap<string, ReadonlyMap<number, NodePartitionStatus>>;

/**
 * Reopens every lost partition for which a node still has data.
 * @param configured the nodes in `REDIS_NODES`. Data on any other node is abandoned.
 */
export async function recover(
  deps: Deps,
  configured: readonly string[],
): Promise<RecoveryResult | UnresponsiveNodes> {
  const { ledger } = deps;
  // The rows show only what calls have run into, and there may have been no call since a restore.
  const uninspected = await findFailures(configured, (node) => inspectNode(deps, node));
  const inspected = configured.filter((node) => !uninspected.has(node));
  const listLost = () => ledger.rows().filter((row) => isLostAmong(row, inspected));
  const lost = listLost();
  if (lost.length === 0) return { kind: "recovered", recovered: 0, lost: 0 };
  const involved = new Set(lost.flatMap(({ current }) => nodesOf(current)));
  const names = configured.filter((node) => involved.has(node));
  const { statuses, unread } = await readStatuses(deps, names, lost);
  // Unless every node has been inspected, a partition may look lost although it is intact.
  const failures = new Map([...uninspected, ...unread].filter(([node]) => involved.has(node)));
  if (failures.size > 0) return { kind: "silent", failures };
  const epoch = ledger.nextEpoch();
  const changes = lost.flatMap((row) => planChange(deps, row, { statuses, epoch }));
  for (const { partition } of changes) {
    ledger.save({ ...ledger.row(partition), isFenced: true });
  }
  // An empty node is admitted in the first pass, and promises the epoch in the second.
  await prepareConfiguration(deps, changes);
  const promised = changes.map((change) => ({ ...change, newcomers: [] }));
  const { ready, newestEpoch } = await prepareConfiguration(deps, promised);
  if (!ledger.isForeign(newestEpoch)) publish(deps, changes, ready);
  const stillLostCount = listLost().length;
  return { kind: "recovered", recovered: lost.length - stillLostCount, lost: stillLostCount };
}

/** Whether the partition is lost if only these nodes count. */
function isLostAmong(row: PartitionRow, nodes: readonly string[]): boolean {
  const others = row.current.holders.filter((node) => !nodes.includes(node));
  return isLost({ ...row, emptied: [...row.emptied, ...others] });
}

async function readStatuses(
  { nodes }: Deps,
  names: readonly string[],
  lost: readonly PartitionRow[],
): Promise<{ readonly statuses: NodeStatuses; readonly unread: Failures }> {
  const partitions = lost.map(({ partition }) => partition);
  const statuses = new Map<string, ReadonlyMap<number, NodePartitionStatus>>();
  const readStatus = async (node: string) => {
    const reported = await nodes.partitionStatus(node, partitions);
    const statusEntries = partitions.flatMap((partition, at) => {
      const status = reported[at] ?? null;
      return status === null ? [] : [[partition, status] as const];
    });
    statuses.set(node, new Map(statusEntries));
  };
  return { statuses, unread: await findFailures(names, readStatus) };
}

/** Plans the change that reopens a partition. Returns an empty list if no node has any of its data. */
function planChange(
  { targetFor }: Deps,
  row: PartitionRow,
  { statuses, epoch }: { readonly statuses: NodeStatuses; readonly epoch: number },
): readonly Change[] {
  const { partition, current, emptied } = row;
  const statusOn = (node: string) => statuses.get(node)?.get(partition);
  const nodes = nodesOf(current).filter((node) => statuses.has(node));
  // The node that still has its data ranks first, followed by the backup with the most recent epoch.
  const rank = (node: string) => {
    const reported = statusOn(node);
    if (reported === undefined) return -1;
    if (!emptied.includes(node)) return Number.POSITIVE_INFINITY;
    return reported.digest === EMPTY_DIGEST ? 0 : reported.promised;
  };
  const ranked = nodes.toSorted((a, b) => rank(b) - rank(a));
  const [leader = ""] = ranked;
  if (statusOn(leader) === undefined) return [];
  const members = [...new Set([...ranked, ...targetFor(row).members])].slice(0, REPLICAS);
  const holders = members.slice(0, QUORUM);
  const newcomers = holders.filter((node) => statusOn(node) === undefined);
  return [{ partition, next: { epoch, leader, holders, members }, newcomers }];
}

/** Publishes the changes that are ready. Later rounds clear the third node and copy the data to it. */
function publish({ ledger }: Deps, changes: readonly Change[], ready: readonly number[]): void {
  const published = changes.filter(({ partition, next }) => {
    return ready.includes(partition) && ledger.row(partition).current.epoch < next.epoch;
  });
  for (const { partition, next } of published) {
    const { current, leftovers } = ledger.row(partition);
    const former = [...new Set([...leftovers, ...nodesOf(current)])];
    ledger.save({
      ...newRow(partition, withPromises(next, next.members)),
      emptied: next.members.filter((node) => !next.holders.includes(node)),
      leftovers: former.filter((node) => !next.holders.includes(node)),
      // It is unknown whether the partition has tombstones, so a sweep is due immediately.
      sweepsAtMs: [0],
    });
  }
  ledger.published(
    published.map(({ partition, next }) => ({ partition, next, reason: "recovery" })),
  );
}
