/**
 * @module
 * The context of a coordinator round: the partition rows, the ledger that stores them, and calls to the nodes.
 */

import type { Configuration } from "../../shared/protocols/coordinator-ring/configuration.ts";
import type { RingMaintenance } from "../../shared/protocols/coordinator-ring/node-interface.ts";
import type { PartitionState, Reason, Target } from "./partition-plan.ts";

export interface PartitionRow extends PartitionState {
  readonly partition: number;
  /** Nodes that have lost their data of this partition, and have not been admitted again. */
  readonly emptied: readonly string[];
  /** Progress of the current copy pass. */
  readonly pass: CopyProgress | null;
  /** When `synced` was last complete, by the coordinator's clock. */
  readonly syncedAtMs: number;
  /** When tombstone sweeps are due (`tombstone-sweep.ts`), earliest first. */
  readonly sweepsAtMs: readonly number[];
  /** Nodes that have missed a write since the copying began. */
  readonly missed: readonly string[];
  /** Nodes whose records of the partition must be deleted: former nodes, and emptied ones that still have stale records. */
  readonly leftovers: readonly string[];
}

interface CopyProgress {
  /** The last key that was copied. Empty before the first page. */
  readonly after: string;
  readonly others: readonly string[];
}

/** Progress of one partition's tombstone sweep. It is held in memory only, so a sweep starts over after a restart. */
export interface Sweep {
  readonly epoch: number;
  readonly begunAtMs: number;
  /** The nodes whose index of deleted and expiring records (`marks.lua`) has not been read yet. */
  readonly nodes: readonly string[];
  /** Cursor into that index on the first node in `nodes`. */
  readonly cursor: string | null;
  readonly backfill: Backfill | null;
  /** The node whose backfill finished most recently. */
  readonly backfilled?: string;
  /** When the next tombstone can be removed, or null if there is none. */
  readonly leftAtMs: number | null;
}

/** A pass over one node's keys, to mark the records that were stored without marks. */
export interface Backfill {
  readonly after: string;
  /** `MarkPage.unmarked` before the pass. */
  readonly unmarked: string;
}

/** The stored state. A change is durable before any later message leaves the object. */
export interface Ledger {
  rows(): readonly PartitionRow[];
  row(partition: number): PartitionRow;
  save(row: PartitionRow): void;
  /** Allocates an epoch that has never been used. */
  nextEpoch(): number;
  /**
   * Whether an epoch seen on a node was issued by another coordinator. If so, this coordinator's rows are outdated and
   * must not be used.
   */
  isForeign(epoch: number): boolean;
  published(changes: readonly PublishedChange[]): void;
  /** Logs that a node has lost its last writes, and in which partition that was detected. */
  rolledBack(node: string, partition: number): void;
}

export interface PublishedChange {
  readonly partition: number;
  readonly next: Configuration;
  readonly reason: Reason;
}

export interface CopyDeps {
  readonly nodes: RingMaintenance;
  readonly ledger: Ledger;
  readonly clock: () => number;
  /** Tombstones older than this are removed, once all nodes have recorded the deletion. */
  readonly collectAfterMs: number;
}

export interface RoundDeps extends CopyDeps {
  readonly newId: () => string;
  readonly targetFor: (row: PartitionRow) => Target;
  readonly isAlive: (node: string) => boolean;
  /** The node is alive, or is down only because it is full. */
  readonly canDelete: (node: string) => boolean;
  /** Returns the nodes in `row.synced` that have not been down since they were synced. */
  readonly syncedOf: (row: PartitionRow) => readonly string[];
  readonly pageKeys: number;
  /** Minimum interval between a Worker's reports of tombstones in one partition. */
  readonly deletedReportMs: number;
  /** Sweeps in progress, by partition. */
  readonly sweeps: Map<number, Sweep>;
  /** Whether the round has time left to copy more data. */
  readonly hasTime: () => boolean;
}
