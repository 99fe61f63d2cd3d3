/**
 * @module
 * The maintenance interface of a node, in addition to `Voter`: whether it has its data, which records it holds, which
 * writes other nodes missed, and the steps that admit it as a voter.
 */
import type { NoVote, Voter } from "./voter.ts";

/** `voting`: the node has its data; `epoch` is the latest one that it knows. */
export type Standing = { readonly kind: "voting"; readonly epoch: string } | NoVote;

/** The same from one stripe, with the ballot of the epoch in which the node got its vote. */
export type Probed =
  | { readonly kind: "voting"; readonly epoch: string; readonly born: string }
  | NoVote;

/** Every call may be sent twice and may arrive late. */
export interface Node extends Voter {
  standing(): Promise<Standing>;
  /**
   * Makes an empty node a candidate for a vote, and returns the candidate's name: the nonce and the time by the
   * node's clock. A repeat that arrives after another loss of data thus makes another candidate. Null when the node
   * is not empty.
   */
  join(nonce: string): Promise<string | null>;
  /** Gives this candidate its vote. False when the node is another candidate by then. */
  admit(candidate: string, epoch: string): Promise<boolean>;
  /** Begins an epoch: from then on the node refuses accepts of earlier ones. False when it has no vote. */
  begin(epoch: string): Promise<boolean>;
  /** Sorted names of the records in a stripe, from the first one behind `after`. */
  names(stripe: number, after: string, most: number): Promise<readonly string[]>;
  /** The ballots of these records; `NO_BALLOT` for one that the node does not hold. */
  ballots(names: readonly string[]): Promise<readonly string[]>;
  /** Notes a hint: another node has missed this record. */
  hint(node: string, name: string): Promise<void>;
  hints(node: string): Promise<Hints>;
  /** Names that the other node has missed, oldest first. An empty name stands for all records. */
  hinted(node: string, most: number): Promise<readonly string[]>;
  forget(node: string, names: readonly string[]): Promise<void>;
  /** Records that were deleted, and values that expired, before this time by the node's clock. At most so many of each. */
  deleted(beforeMs: number, most: number): Promise<Deleted>;
  /** Removes a deleted record, unless it has changed since this ballot. */
  collect(name: string, ballot: string): Promise<boolean>;
  /** Corrects what `deleted` tells of these records, if earlier versions of the service have left it wrong. */
  relist(names: readonly string[]): Promise<void>;
}

export interface Deleted {
  readonly names: readonly string[];
  readonly expired: readonly string[];
  /** When the next one was deleted, or expires; null when there is none. */
  readonly nextAtMs: number | null;
}

export interface Hints {
  readonly pending: number;
  readonly oldestAtMs: number | null;
  readonly isOverflowed: boolean;
}
