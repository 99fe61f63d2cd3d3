/**
 * @module
 * The coordinator's persistent state in SQLite. The output gates of Durable Objects hold back outgoing messages until
 * the rows are durable, so a restarted object has stored everything that it sent to the nodes. An instance that has
 * been replaced but still runs cannot write, so it gets no new epoch, and the nodes reject its old epochs.
 */

import type { Clock } from "../../shared/kernel/time.ts";
import type { Assignment } from "../../shared/protocols/coordinator-ring/assignment.ts";
import { OperationTable } from "../admin-operations-table.ts";
import { readRows, type Sql } from "../sql.ts";
import { INITIAL_LIVENESS, type NodeLiveness } from "./failure-detector.ts";
import type { Operation } from "./membership-changes.ts";
import type { Ledger, PartitionRow } from "./round-context.ts";

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS partitions (partition INTEGER PRIMARY KEY, row TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS nodes (id TEXT PRIMARY KEY, row TEXT NOT NULL) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS events (
    seq INTEGER PRIMARY KEY AUTOINCREMENT, at INTEGER NOT NULL, kind TEXT NOT NULL, node TEXT, partition INTEGER,
    epoch INTEGER NOT NULL, detail TEXT NOT NULL
  );
`;

const RETAINED_EVENTS_MAX = 10_000;

export interface RingMetadata {
  /** The highest epoch that may have been used. */
  readonly epoch: number;
  /**
   * `founding`: the ring is being created, and nodes may know its first configurations. `clearing`: the ring has ended, and
   * its data is being deleted.
   */
  readonly phase: "new" | "founding" | "clearing" | "ready";
  /** Stored data can have a request to delete all keys that was waiting for a node. It is cancelled, and never set. */
  readonly isUnwanted: boolean;
  /** When the coordinator's work became blocked. Missing or null if it is not blocked. */
  readonly stuckSinceMs?: number | null;
  readonly assignment: Assignment;
}

const INITIAL_METADATA: RingMetadata = {
  epoch: 0,
  phase: "new",
  isUnwanted: false,
  assignment: [],
};

export type RingEvent = {
  readonly seq: number;
  readonly at: number;
  readonly kind: string;
  readonly node: string | null;
  readonly partition: number | null;
  readonly epoch: number;
  readonly detail: string;
};

export interface NodeRow extends NodeLiveness {
  /** The node's identity at the last inspection, or null if the node must be inspected again. */
  readonly identity: string | null;
  /** The node's configured URL. Missing until the ring exists, and in rows that were stored without it. */
  readonly url?: string | undefined;
  /** The node's previous URL, if it had all its data there (`node-addresses.ts`). */
  readonly intactAtUrl?: string | undefined;
}

const NEW_NODE: NodeRow = { ...INITIAL_LIVENESS, identity: null };

type JsonRow = { row: string };

/**
 * A partition row as stored. Rows in format version 2 do not record whether the partition has tombstones, only the time
 * of the last sweep (`sweptAtMs`). The current version writes 0 there, so that version 2 sweeps soon after a rollback.
 */
type StoredPartition = Omit<PartitionRow, "sweepsAtMs"> &
  Partial<Pick<PartitionRow, "sweepsAtMs">> & {
    readonly pass: { readonly isSweep?: boolean } | null;
    readonly sweptAtMs?: number;
  };

function toPartitionRow({ sweptAtMs, ...stored }: StoredPartition): PartitionRow {
  // Copying cannot resume from the cursor of a version 2 sweep, because a node may lack keys that the sweep has passed.
  const pass = stored.pass?.isSweep ? null : stored.pass;
  return { ...stored, pass, sweepsAtMs: (sweptAtMs === 0 && stored.sweepsAtMs) || [0] };
}

export class RingRows {
  readonly operations: OperationTable<Operation>;
  /** Changes whenever the ring, a partition or the state of a node changes. */
  revision = 0;
  readonly #sql: Sql;
  #metadata: RingMetadata;
  readonly #partitions: PartitionRow[];
  readonly #nodes: Map<string, NodeRow>;

  constructor(sql: Sql) {
    this.#sql = sql;
    sql.exec(SCHEMA);
    this.operations = new OperationTable(sql, { order: "sequence", json: "row" });
    const [stored] = readRows<{ value: string }>(
      sql,
      "SELECT value FROM facts WHERE name = 'ring'",
    );
    this.#metadata =
      stored === undefined ? INITIAL_METADATA : (JSON.parse(stored.value) as RingMetadata);
    this.#partitions = readRows<JsonRow>(sql, "SELECT row FROM partitions ORDER BY partition").map(
      ({ row }) => toPartitionRow(JSON.parse(row)),
    );
    const nodes = readRows<JsonRow & { id: string }>(sql, "SELECT id, row FROM nodes");
    this.#nodes = new Map(nodes.map(({ id, row }) => [id, JSON.parse(row) as NodeRow]));
  }

  get metadata(): RingMetadata {
    return this.#metadata;
  }

  setMetadata(change: Partial<RingMetadata>): void {
    this.revision += 1;
    this.#metadata = { ...this.#metadata, ...change };
    this.#sql.exec(
      "INSERT OR REPLACE INTO facts VALUES ('ring', ?)",
      JSON.stringify(this.#metadata),
    );
  }

  /** Records whether the coordinator is stuck. Returns when it became stuck, or null if it is not stuck. */
  recordStuck(isStuck: boolean, nowMs: number): number | null {
    const { stuckSinceMs = null } = this.#metadata;
    if (isStuck === (stuckSinceMs !== null)) return stuckSinceMs;
    const sinceMs = isStuck ? nowMs : null;
    this.setMetadata({ stuckSinceMs: sinceMs });
    return sinceMs;
  }

  get partitions(): readonly PartitionRow[] {
    return this.#partitions;
  }

  savePartition(row: PartitionRow): void {
    this.revision += 1;
    this.#partitions[row.partition] = row;
    const text = JSON.stringify({ ...row, sweptAtMs: 0 } satisfies StoredPartition);
    this.#sql.exec("INSERT OR REPLACE INTO partitions VALUES (?, ?)", row.partition, text);
  }

  clearPartitions(): void {
    this.#partitions.length = 0;
    this.#sql.exec("DELETE FROM partitions");
  }

  node(id: string): NodeRow {
    return this.#nodes.get(id) ?? NEW_NODE;
  }

  /**
   * Saves a node's row. Skips the write if only the probe times differ, because they change every second and each
   * written row is billed.
   */
  saveNode(id: string, row: NodeRow): void {
    const { lastProbeAt, probeMs } = row;
    const unchangedJson = JSON.stringify({ ...this.#nodes.get(id), lastProbeAt, probeMs });
    this.#nodes.set(id, row);
    if (unchangedJson === JSON.stringify(row)) return;
    this.revision += 1;
    this.#sql.exec("INSERT OR REPLACE INTO nodes VALUES (?, ?)", id, JSON.stringify(row));
  }

  log(event: Omit<RingEvent, "seq" | "epoch">): void {
    const { at, kind, node, partition, detail } = event;
    this.#sql.exec(
      "INSERT INTO events (at, kind, node, partition, epoch, detail) VALUES (?, ?, ?, ?, ?, ?)",
      at,
      kind,
      node,
      partition,
      this.#metadata.epoch,
      detail,
    );
    this.#sql.exec(
      "DELETE FROM events WHERE seq <= (SELECT MAX(seq) FROM events) - ?",
      RETAINED_EVENTS_MAX,
    );
  }

  lastEvent(): RingEvent | null {
    const [found] = readRows<RingEvent>(
      this.#sql,
      "SELECT * FROM events ORDER BY seq DESC LIMIT 1",
    );
    return found ?? null;
  }

  events(after: number, limit: number): readonly RingEvent[] {
    return readRows<RingEvent>(
      this.#sql,
      "SELECT * FROM events WHERE seq > ? ORDER BY seq LIMIT ?",
      after,
      limit,
    );
  }
}

/** Creates the ledger that stores a round's changes in the coordinator's rows. */
export function createLedger(rows: RingRows, clock: Clock): Ledger {
  return {
    rows: () => rows.partitions,
    row: (partition) => rows.partitions[partition] as PartitionRow,
    save: (row) => rows.savePartition(row),
    nextEpoch: () => {
      const epoch = rows.metadata.epoch + 1;
      rows.setMetadata({ epoch });
      return epoch;
    },
    isForeign: (epoch) => {
      const isForeign = epoch > rows.metadata.epoch;
      if (isForeign && rows.metadata.phase === "ready") rows.setMetadata({ phase: "new" });
      return isForeign;
    },
    rolledBack: (node, partition) => {
      const detail = "its database has lost its last writes";
      rows.log({ at: clock(), kind: "rollback", node, partition, detail });
    },
    published: (changes) => {
      for (const reason of new Set(changes.map((change) => change.reason))) {
        const group = changes.filter((change) => change.reason === reason);
        const leaders = [...new Set(group.map(({ next }) => next.leader))].sort();
        const partition = group.length === 1 ? (group[0]?.partition ?? null) : null;
        const detail = `${group.length} partitions, led by ${leaders.join(", ")}`;
        rows.log({ at: clock(), kind: reason, node: null, partition, detail });
      }
    },
  };
}
