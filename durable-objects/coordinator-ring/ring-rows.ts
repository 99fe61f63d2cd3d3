/**
 * @module
 * The coordinator's persistent state in SQLite. Its messages leave only after the rows are durable (output gates of
 * Durable Objects), so a restarted object knows at least what it has told the nodes. An instance that has been replaced
 * but still runs can store nothing, so it gets no new epoch, and nodes reject its old ones.
 */
import type { Assignment } from "../../shared/protocols/coordinator-ring/assignment.ts";
import { OperationTable } from "../admin-operations-table.ts";
import { readRows, type Sql } from "../sql.ts";
import { UNKNOWN, type Watched } from "./failure-detector.ts";
import type { Operation } from "./membership-changes.ts";
import type { PartitionRow } from "./round-context.ts";

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS partitions (partition INTEGER PRIMARY KEY, row TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS nodes (id TEXT PRIMARY KEY, row TEXT NOT NULL) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS events (
    seq INTEGER PRIMARY KEY AUTOINCREMENT, at INTEGER NOT NULL, kind TEXT NOT NULL, node TEXT, partition INTEGER,
    epoch INTEGER NOT NULL, detail TEXT NOT NULL
  );
`;

const EVENTS_KEPT = 10_000;

export interface RingMetadata {
  /** The highest epoch that may have been used. */
  readonly epoch: number;
  /**
   * `founding`: the ring is being created, and nodes may know its first configurations. `clearing`: the ring has ended, and
   * its data is being deleted.
   */
  readonly phase: "new" | "founding" | "clearing" | "ready";
  /** All keys are to be deleted as soon as all nodes answer. */
  readonly isUnwanted: boolean;
  /** Since when the coordinator has had something to do that it could not do. Missing or null if there is nothing. */
  readonly stuckSinceMs?: number | null;
  readonly assignment: Assignment;
}

const NO_FACTS: RingMetadata = {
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

export interface NodeRow extends Watched {
  /** The node's identity when it was last examined. Null when it had none. */
  readonly identity: string | null;
  /** The URL under which it is configured. Missing until the ring exists, and in rows of earlier releases. */
  readonly url?: string | undefined;
  /** The URL that it had before, if it had all its data there (`node-addresses.ts`). */
  readonly intactAtUrl?: string | undefined;
}

const NEW_NODE: NodeRow = { ...UNKNOWN, identity: null };

type Stored = { row: string };

/**
 * Rows that version 2 of the format has written do not tell whether there are records of deleted keys. It notes when it has
 * looked for some, which is 0 in rows of this version: so it looks soon after a rollback.
 */
type StoredPartition = Omit<PartitionRow, "sweepsAtMs"> &
  Partial<Pick<PartitionRow, "sweepsAtMs">> & {
    readonly pass: { readonly isSweep?: boolean } | null;
    readonly sweptAtMs?: number;
  };

function partitionRowOf({ sweptAtMs, ...stored }: StoredPartition): PartitionRow {
  // Copying cannot continue where such a check has stopped: a node may lack keys that it has passed.
  const pass = stored.pass?.isSweep ? null : stored.pass;
  return { ...stored, pass, sweepsAtMs: (sweptAtMs === 0 && stored.sweepsAtMs) || [0] };
}

export class RingRows {
  readonly operations: OperationTable<Operation>;
  /** Changes whenever the ring, a partition or the state of a node changes. */
  revision = 0;
  readonly #sql: Sql;
  #facts: RingMetadata;
  readonly #partitions: PartitionRow[];
  readonly #nodes: Map<string, NodeRow>;

  constructor(sql: Sql) {
    this.#sql = sql;
    sql.exec(SCHEMA);
    this.operations = new OperationTable(sql, { order: "sequence", json: "row" });
    const [facts] = readRows<{ value: string }>(sql, "SELECT value FROM facts WHERE name = 'ring'");
    this.#facts = facts === undefined ? NO_FACTS : (JSON.parse(facts.value) as RingMetadata);
    this.#partitions = readRows<Stored>(sql, "SELECT row FROM partitions ORDER BY partition").map(
      ({ row }) => partitionRowOf(JSON.parse(row)),
    );
    const nodes = readRows<Stored & { id: string }>(sql, "SELECT id, row FROM nodes");
    this.#nodes = new Map(nodes.map(({ id, row }) => [id, JSON.parse(row) as NodeRow]));
  }

  get facts(): RingMetadata {
    return this.#facts;
  }

  setFacts(change: Partial<RingMetadata>): void {
    this.revision += 1;
    this.#facts = { ...this.#facts, ...change };
    this.#sql.exec("INSERT OR REPLACE INTO facts VALUES ('ring', ?)", JSON.stringify(this.#facts));
  }

  /** Returns since when the coordinator has been stuck; null if it is not. */
  noteStuck(isStuck: boolean, nowMs: number): number | null {
    const { stuckSinceMs = null } = this.#facts;
    if (isStuck === (stuckSinceMs !== null)) return stuckSinceMs;
    const sinceMs = isStuck ? nowMs : null;
    this.setFacts({ stuckSinceMs: sinceMs });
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

  /** Does not store a change of the probe time alone: it changes every second, and each row costs money. */
  saveNode(id: string, row: NodeRow): void {
    const { lastProbeAt, probeMs } = row;
    const isKnown = JSON.stringify({ ...this.#nodes.get(id), lastProbeAt, probeMs });
    this.#nodes.set(id, row);
    if (isKnown === JSON.stringify(row)) return;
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
      this.#facts.epoch,
      detail,
    );
    this.#sql.exec(
      "DELETE FROM events WHERE seq <= (SELECT MAX(seq) FROM events) - ?",
      EVENTS_KEPT,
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
