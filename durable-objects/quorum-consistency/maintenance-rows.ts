/**
 * @module
 * The QuorumKeeper's persistent state: the progress of bootstrap, recovery and repair, and the operations that
 * operators started.
 */
import type { Recovery } from "../../shared/protocols/quorum-consistency/recover-node.ts";
import { OperationTable } from "../admin-operations-table.ts";
import { readRows, type Sql } from "../sql.ts";

/** Gives all nodes their first votes. Stored before any of them votes. */
export interface Founding {
  readonly epoch: string;
  /** By node: the candidate that is admitted. */
  readonly candidates: Readonly<Record<string, string>>;
}

export interface MaintenanceState {
  /** The nodes have had data. If all are empty later, it was lost. */
  readonly isFounded: boolean;
  readonly founding: Founding | null;
  /** The stripe from which all records must still be compared; null when none need be. */
  readonly repairFrom: number | null;
  /** Set while a node is getting its vote back. */
  readonly recovery: Recovery | null;
  /** When to remove what is left of deleted records; null when there are none. */
  readonly collectAtMs: number | null;
  /** How many nodes have lost their data, if they are too many to be repaired; otherwise 0. */
  readonly lostNodes: number;
  /** Nodes that did not answer in the last round. Operations wait for them. */
  readonly awaited: readonly string[];
  /** Since when something is wrong that no round could repair. */
  readonly blockedSinceMs: number | null;
  /** The URLs of the nodes in the last round. */
  readonly addresses: string;
}

export interface Operation {
  readonly id: string;
  readonly kind: "replay" | "repair" | "bootstrap";
  /** Empty for all nodes. */
  readonly node: string;
  readonly state: "running" | "done" | "failed";
  readonly moved: number;
  readonly total: number;
  readonly detail: string;
}

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS facts (one INTEGER PRIMARY KEY CHECK (one = 1), json TEXT NOT NULL);
`;

const NOTHING_YET: MaintenanceState = {
  isFounded: false,
  founding: null,
  repairFrom: null,
  recovery: null,
  // Nobody knows yet.
  collectAtMs: 0,
  lostNodes: 0,
  awaited: [],
  blockedSinceMs: null,
  addresses: "",
};

export class MaintenanceRows {
  readonly operations: OperationTable<Operation>;
  readonly #sql: Sql;
  #facts: MaintenanceState;

  constructor(sql: Sql) {
    this.#sql = sql;
    sql.exec(SCHEMA);
    this.operations = new OperationTable(sql, { order: "seq", json: "json" });
    const [row] = readRows<{ json: string }>(sql, "SELECT json FROM facts");
    this.#facts = row === undefined ? NOTHING_YET : { ...NOTHING_YET, ...JSON.parse(row.json) };
  }

  get facts(): MaintenanceState {
    return this.#facts;
  }

  note(changed: Partial<MaintenanceState>): void {
    this.#facts = { ...this.#facts, ...changed };
    this.#sql.exec("INSERT OR REPLACE INTO facts VALUES (1, ?)", JSON.stringify(this.#facts));
  }
}
