/**
 * @module
 * The requests that a node receives for one key, and its possible responses. In production a Redis database implements
 * them (`redis/redis-node.ts`), in the simulation `test/model-node.ts`. A test compares the two.
 *
 * A node votes in an *epoch*, and takes part only in rounds of that epoch. When a node has lost its data, a new epoch
 * begins and ends every promise that the node may have given (`recover-node.ts`).
 */
import type { RecordHead, VotedRecord } from "./record.ts";

/**
 * - `empty`: the node has no data, and no vote until it is admitted again.
 * - `foreign`: the node holds the data of another set of voters.
 */
export type NoVote = { readonly kind: "empty" } | { readonly kind: "foreign" };

/** What the node accepted last; `NO_BALLOT` and an empty record when it holds nothing. */
export interface Held<Record> {
  readonly epoch: string;
  readonly ballot: string;
  readonly record: Record;
}

/** The node has promised this higher ballot to another proposer. */
export interface Preempted {
  readonly kind: "preempted";
  readonly ballot: string;
}

/** By the node's clock; null when the answer does not tell. It always tells with a value that expires. */
export interface Timed {
  readonly nowMs: number | null;
}

export type ReadAnswer = ({ readonly kind: "holds" } & Timed & Held<VotedRecord>) | NoVote;

/** A value that was read together with others. */
export interface ReadValue {
  readonly version: string;
  readonly contentType: string;
  /** Null when it was left out. */
  readonly valueBase64: string | null;
}

export type ReadManyAnswer =
  /** `records` are in the order of the names; null without content. */
  | ({ readonly kind: "holds"; readonly records: readonly Held<ReadValue | null>[] } & Timed)
  | NoVote;

export interface ListNames {
  /** Names begin with this. */
  readonly prefix: string;
  /** The last name of the page before; empty for the first page. */
  readonly after: string;
  readonly most: number;
}

export type ListAnswer =
  | {
      readonly kind: "lists";
      readonly epoch: string;
      /** Ballot of the epoch in which the node got its vote. */
      readonly born: string;
      /** By stripe, and then by name. Fewer than `most` are the last ones. */
      readonly names: readonly string[];
    }
  | NoVote;

/** A value that has expired, as a majority holds it. */
export interface ExpiredValue {
  readonly name: string;
  readonly epoch: string;
  readonly ballot: string;
}

export type DeleteExpiredAnswer =
  /** For each value: null when the node holds its deletion, or else the ballot that it has promised. */
  { readonly kind: "deleted"; readonly promised: readonly (string | null)[] } | NoVote;

export type PrepareAnswer =
  | ({ readonly kind: "promised" } & Timed & Held<RecordHead>)
  /** The node holds no record, and has promised nothing (`Prepare.needsRecord`). */
  | { readonly kind: "absent"; readonly epoch: string }
  | Preempted
  | NoVote;

export type AcceptAnswer =
  | ({ readonly kind: "accepted" } & Timed)
  | Preempted
  /** The node is in another epoch than the round. */
  | { readonly kind: "epoch_over"; readonly epoch: string }
  /** The accept arrived after its expiry, by the node's clock. */
  | ({ readonly kind: "expired" } & Timed)
  | NoVote;

export interface Prepare {
  /** The latest epoch that the proposer knows. A node in an earlier one moves on to it. */
  readonly epoch: string;
  readonly ballot: string;
  readonly withContent: boolean;
  /** The proposer will never create a record, so a node that holds none need not promise anything. */
  readonly needsRecord: boolean;
  /** The proposer must know the node's clock. */
  readonly withTime: boolean;
  /** The proposer wants to delete the record, so a full node promises too. */
  readonly isDeletion?: boolean;
}

export interface Accept {
  readonly epoch: string;
  readonly ballot: string;
  /** By the node's own clock; null for a record that another node has accepted already. */
  readonly expiresAtMs: number | null;
  readonly record: VotedRecord;
}

/** One node. Every call may be lost, delayed or delivered twice. Without an answer it throws an `UpstreamError`. */
export interface Voter {
  readonly id: string;
  read(name: string): Promise<ReadAnswer>;
  /** @param valueBytes once the values together have so many, no further one is returned */
  readMany(names: readonly string[], valueBytes: number): Promise<ReadManyAnswer>;
  list(asked: ListNames): Promise<ListAnswer>;
  /** Removes the content of these records, each under the successor of its ballot. */
  deleteExpired(values: readonly ExpiredValue[]): Promise<DeleteExpiredAnswer>;
  prepare(name: string, prepare: Prepare): Promise<PrepareAnswer>;
  accept(name: string, accept: Accept): Promise<AcceptAnswer>;
}
