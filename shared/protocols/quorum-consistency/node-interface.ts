/**
 * @module
 * The maintenance interface of a node, in addition to `Voter`: whether it has its data, which records it holds, which
 * writes other nodes have missed, and the steps that admit it as a voter.
 */
import type { NoVote, Voter } from "./voter.ts";

/**
 * Number of stripes into which a node splits its metadata, so that calls for different keys rarely contend for the same
 * lock.
 */
export const STRIPES = 64;

/** Hashes a name to its stripe with FNV-1a, which spreads names evenly but is not cryptographic. */
export function stripeOf(name: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at += 1) {
    hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  }
  return (hash >>> 0) % STRIPES;
}

/** Whether a node can vote. With `voting`, the node has its data, and `epoch` is the latest epoch that it has seen. */
export type VotingStatus = { readonly kind: "voting"; readonly epoch: string } | NoVote;

/** Like `VotingStatus`, but read from a single stripe. `born` is the ballot of the epoch in which the node was admitted. */
export type ProbeResult =
  { readonly kind: "voting"; readonly epoch: string; readonly born: string } | NoVote;

/** Every call may be sent twice and may arrive late. */
export interface Node extends Voter {
  standing(): Promise<VotingStatus>;
  /**
   * Makes an empty node a candidate for admission. Returns the candidate ID, which consists of the nonce and the node's
   * current time, so a duplicate that arrives after another data loss creates a different candidate. Returns null if
   * the node is not empty.
   */
  join(nonce: string): Promise<string | null>;
  /**
   * Admits the node as a voter, given its candidate ID from `join`. Returns false if the node's candidate ID has
   * changed since.
   */
  admit(candidate: string, epoch: string): Promise<boolean>;
  /** Begins an epoch, after which the node rejects accepts of earlier epochs. Returns false if the node has no vote. */
  begin(epoch: string): Promise<boolean>;
  /** Returns the sorted names of the records in a stripe, starting after `after`. */
  names(stripe: number, after: string, limit: number): Promise<readonly string[]>;
  /** Returns the ballots of these records, with `NO_BALLOT` for a record that the node does not hold. */
  ballots(names: readonly string[]): Promise<readonly string[]>;
  /** Stores a hint that another node has missed this record. */
  hint(node: string, name: string): Promise<void>;
  hints(node: string): Promise<HintSummary>;
  /** Returns the names of the records that `node` has missed, oldest first. An empty name stands for all records. */
  hinted(node: string, limit: number): Promise<readonly string[]>;
  forget(node: string, names: readonly string[]): Promise<void>;
  /** Lists the tombstones and expired values from before `beforeMs`, by the node's clock, up to `limit` of each. */
  deleted(beforeMs: number, limit: number): Promise<TombstoneListing>;
  /** Removes a tombstone, unless the record has changed since this ballot. */
  collect(name: string, ballot: string): Promise<boolean>;
  /**
   * Repairs these records' entries in the indexes behind `deleted`, which may be stale in stored data.
   */
  relist(names: readonly string[]): Promise<void>;
}

export interface TombstoneListing {
  readonly names: readonly string[];
  readonly expired: readonly string[];
  /** When the next record was deleted or expires, or null if there is none. */
  readonly nextAtMs: number | null;
}

export interface HintSummary {
  readonly pending: number;
  readonly oldestAtMs: number | null;
  readonly isOverflowed: boolean;
}
