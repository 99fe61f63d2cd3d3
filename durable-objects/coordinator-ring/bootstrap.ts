/**
 * @module
 * Bootstraps a coordinator that has no stored rows: it reads the ring from the nodes, or creates a ring if all nodes
 * are empty.
 *
 * Each node stores the newest configuration that it has promised. Call the newest one that was found C. The holders of
 * a successor of C are either C's holders or C's members, and two of them have promised the successor. If two of C's
 * holders and two of its members respond, and none has a successor, then C is the latest configuration.
 */
import {
  type Configuration,
  hasQuorum,
  parseConfiguration,
  QUORUM,
  withPromises,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import type { NodePartitionStatus } from "../../shared/protocols/coordinator-ring/node-interface.ts";
import type { PartitionRow } from "./round-context.ts";

/** For each node that responded, its status of each requested partition, in request order. */
export type NodeStatuses = ReadonlyMap<string, readonly (NodePartitionStatus | null)[]>;

export type BootstrapPlan =
  /** No node has any ring data. */
  | { readonly kind: "create" }
  | { readonly kind: "recover"; readonly rows: readonly PartitionRow[]; readonly epoch: number }
  /** Too few nodes responded to decide. */
  | { readonly kind: "waiting" };

export function planBootstrap(
  statuses: NodeStatuses,
  {
    nodes,
    partitions,
  }: { readonly nodes: readonly string[]; readonly partitions: readonly number[] },
): BootstrapPlan {
  const silent = nodes.filter((node) => !statuses.has(node));
  const reported = [...statuses.values()].flat().filter((status) => status !== null);
  if (reported.length === 0) return silent.length === 0 ? { kind: "create" } : { kind: "waiting" };
  const rows: PartitionRow[] = [];
  for (const [index, partition] of partitions.entries()) {
    const newest = newestConfiguration(statuses, index);
    if (newest === null) return { kind: "waiting" };
    const hasPartition = (node: string) => (statuses.get(node)?.[index] ?? null) !== null;
    const emptied = [...statuses.keys()].filter((node) => !hasPartition(node));
    if (silent.length > 0 && !hasQuorum(newest, hasPartition)) {
      return { kind: "waiting" };
    }
    const hasPromised = (node: string) => statuses.get(node)?.[index]?.promised === newest.epoch;
    // A configuration that two holders, including the leader, have promised may have been published, and is safe to
    // use.
    const isFenced =
      !hasPromised(newest.leader) || newest.holders.filter(hasPromised).length < QUORUM;
    // It is unknown whether the partition has tombstones, so a sweep is due immediately.
    const current = withPromises(newest, [...statuses.keys()].filter(hasPromised));
    rows.push({ ...newRow(partition, current), isFenced, emptied, sweepsAtMs: [0] });
  }
  return { kind: "recover", rows, epoch: Math.max(...reported.map(({ promised }) => promised)) };
}

/** Returns the newest configuration of a partition that any node has stored, or null if there is none. */
export function newestConfiguration(statuses: NodeStatuses, index: number): Configuration | null {
  let newest: Configuration | null = null;
  for (const reported of statuses.values()) {
    const partitionStatus = reported[index] ?? null;
    if (partitionStatus === null) continue;
    const configuration = parseConfiguration(partitionStatus.text);
    if (newest === null || configuration.epoch > newest.epoch) newest = configuration;
  }
  return newest;
}

/** The row of a partition whose first configuration has just been published. */
export function newRow(partition: number, current: Configuration): PartitionRow {
  const none: readonly string[] = [];
  return {
    partition,
    current,
    synced: none,
    syncedAtMs: 0,
    missed: none,
    hasMoved: false,
    isFenced: false,
    sweepsAtMs: [],
    emptied: none,
    pass: null,
    leftovers: none,
  };
}
