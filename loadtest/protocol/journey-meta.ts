/**
 * @module
 * Describes a journey as data. The runner, the report and the selection guide use only this description, so a new
 * pattern needs only one new journey file.
 */
import type { PatternId } from "../../shared/patterns.ts";

/**
 * The consistency that a pattern guarantees for reads, strongest first. The lab verifies the first two levels over the
 * whole history of a load. For the other two, the journey checks its own reads.
 *
 * - `linearizable`: every read returns the last acknowledged write, and all callers see the writes in the same order;
 * - `fresh`: no read is older than the last write that was acknowledged before the read started;
 * - `session`: read-your-writes and monotonic reads for each caller;
 * - `eventual`: replicas converge some time after the last write.
 */
export const CONSISTENCY_LEVELS = ["linearizable", "fresh", "session", "eventual"] as const;

export type ConsistencyLevel = (typeof CONSISTENCY_LEVELS)[number];

export interface OperationMeta {
  readonly id: string;
  readonly label: string;
  readonly kind: "read" | "write";
  /** Fraction of the requests that use this operation, 0 to 1. The shares of a journey add up to 1. */
  readonly share: number;
  /**
   * Upper estimate of the billed store commands for one request with cold caches. Used for the cost estimate shown
   * before a run.
   */
  readonly storeCommands: number;
}

/**
 * Something that the lab counts to show that a load exercised what defines the pattern, such as cache misses. A session
 * in which a required count is zero is invalid.
 */
export interface EvidenceMeta {
  readonly id: string;
  /** A plural noun phrase that follows the count: `cache misses`. */
  readonly label: string;
  /**
   * When the count must be above zero. `heavy` means only in the heavy tier, because the others are too short. `never`
   * is for a count that depends on how the target is configured.
   */
  readonly required: "always" | "heavy" | "never";
  /** Whether each counted event adds to the stored data. */
  readonly isGrowth?: boolean;
}

export interface JourneyMeta {
  readonly pattern: PatternId;
  /** The workload in one sentence: mix, key distribution, sizes. */
  readonly workload: string;
  /** Increment it whenever the requests change, so that `--compare` skips earlier runs. Default: 1. */
  readonly workloadVersion?: number;
  /** What is verified, in one sentence. */
  readonly verifies: string;
  readonly consistency: ConsistencyLevel;
  /**
   * How a `linearizable` history is checked. With `versions` (the default), the versions of a key are numbers that only
   * increase. With `tokens`, versions are not comparable and are ignored: each write of a key has a unique token above
   * 0, and a read that finds no value has token 0.
   */
  readonly judgedBy?: "versions" | "tokens";
  readonly operations: readonly OperationMeta[];
  readonly evidence: readonly EvidenceMeta[];
  /** Whether deleting the data needs an API key with the scope `admin`. */
  readonly needsAdmin?: boolean;
  /** Upper estimate of the total requests for setup, verification and clean-up. */
  readonly overheadRequests: number;
  /** Upper estimate of the billed store commands for `overheadRequests`. One batch request may cause many commands. */
  readonly overheadCommands: number;
}
