/** Timeout of a request to a nearby node. It is extended for a distant or slow one (`store-link.ts`). */
export const NODE_TIMEOUT_MS = 300;
/**
 * The timeout of requests that follow a node timeout. It is longer because retrying too early adds to a busy node's
 * load.
 */
export const NODE_RETRY_TIMEOUT_MS = 600;

/**
 * An operation that a node performs on a lock. An "own" lock was set by this lock server, and a "foreign" lock by
 * another Redlock client.
 *
 * - `acquire`: sets the lock if it is free, or if it is an own lock with a lower fencing token.
 * - `extend`: like `acquire`, but if the lock already has this value, extends its expiry. It never shortens it.
 * - `release`: removes an own lock with this fencing token or a lower one.
 * - `evict`: removes a foreign lock.
 * - `probe`: changes nothing, and succeeds unless the lock is foreign.
 */
export interface Step {
  readonly verb: "acquire" | "extend" | "release" | "evict" | "probe";
  readonly lock: string;
  readonly fence: number;
  readonly value: string;
  readonly ttlMs: number;
}

export interface StepResult {
  readonly isDone: boolean;
  /** The remaining TTL of a conflicting lock. Null if that lock has no expiry, or if the step succeeded. */
  readonly leftMs: number | null;
  /** The space's highest fencing token on this node before the step, or 0 if it had none. */
  readonly highest: number;
}

/**
 * Sends steps to one node in a single request. A result is null if the node is too full to run that step.
 *
 * @throws UpstreamError
 */
export type SendSteps = (
  steps: readonly Step[],
  timeoutMs: number,
) => Promise<readonly (StepResult | null)[]>;

export interface LockNode {
  readonly id: string;
  /**
   * Runs a step on the node.
   *
   * @throws UpstreamError
   */
  readonly runStep: (step: Step) => Promise<StepResult>;
}

/**
 * A stub node for locks that do not use Redis. Nodes only exclude other Redlock clients, while the space's own tables
 * exclude its callers from each other. This stub can therefore accept every step, and Redis can be added or removed
 * while locks are held.
 */
export const NODES_WITHOUT_REDIS: readonly LockNode[] = [
  { id: "none", runStep: async () => ({ isDone: true, leftMs: null, highest: 0 }) },
];
