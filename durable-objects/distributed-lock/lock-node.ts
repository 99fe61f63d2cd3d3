/**
 * @module
 * The interface of a Redis node, as the lock server uses it.
 */

/** How long a node may take to answer. */
export const NODE_MS = 300;
/** The same after a node was too slow: asking a busy node again too soon makes it busier. */
export const NODE_MS_MAX = 600;

/**
 * What a node does with a lock. "Own" is a lock that this lock server has set; "foreign" one of another Redlock client.
 *
 * - `take`: sets the lock if it is free, or own with a lower fencing token.
 * - `keep`: the same; if the lock has this value already, extends its expiry, and never shortens it.
 * - `free`: removes an own lock with this fencing token or a lower one.
 * - `drop`: removes a foreign lock.
 * - `look`: changes nothing; done if the lock is not foreign.
 */
export interface Step {
  readonly verb: "take" | "keep" | "free" | "drop" | "look";
  readonly lock: string;
  readonly fence: number;
  readonly value: string;
  readonly ttlMs: number;
}

export interface Stepped {
  readonly isDone: boolean;
  /** How long another one holds the lock; null when it has no expiry, or the step is done. */
  readonly leftMs: number | null;
  /** The highest fencing token of the space that the node knew before; 0 for none. */
  readonly highest: number;
}

/** Sends steps to one node in one request. Null: the node has no room for this step. @throws UpstreamError */
export type SendSteps = (
  steps: readonly Step[],
  timeoutMs: number,
) => Promise<readonly (Stepped | null)[]>;

export interface LockNode {
  readonly id: string;
  /** Does not send the step after `endsAtMs`. @throws UpstreamError */
  readonly ask: (step: Step, endsAtMs: number) => Promise<Stepped>;
}

/**
 * The nodes of locks that do not use Redis. Nodes only keep other Redlock clients out: the rows of a space keep its own callers
 * apart, with nodes or without. So this one agrees to every step, and Redis can be added or removed while locks are held.
 */
export const WITHOUT_REDIS: readonly LockNode[] = [
  { id: "none", ask: async () => ({ isDone: true, leftMs: null, highest: 0 }) },
];
