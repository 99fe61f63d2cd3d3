import { LISTED_MAX } from "../../shared/protocols/distributed-lock/limits.ts";
import { closedForMs, type Lease, leftMs } from "./lease.ts";
import type { LockQueue } from "./queue/lock-queue.ts";

/** The data that `GET …/locks/{name}` returns. */
export interface LockState {
  readonly state: "free" | "held" | "delayed";
  /** Null if the lock is not held, or is held by another Redlock client. */
  readonly holder: string | null;
  /** The fencing token of the latest lease, or 0 if there was no recent lease. */
  readonly fence: number;
  readonly expiresInMs: number | null;
  readonly waiting: number;
  /** The waiters at the front of the queue. */
  readonly waiters: readonly { readonly owner: string; readonly waitedMs: number }[];
}

export interface HeldLock {
  readonly lock: string;
  readonly holder: string;
  readonly fence: number;
  readonly expiresInMs: number;
  /** The number of requests waiting for the lock. */
  readonly waiting: number;
}

export interface HeldLocks {
  readonly locks: readonly HeldLock[];
  /** The last slot of the page, or null if this is the last page. */
  readonly cursor: string | null;
}

/**
 * Computes a lock's state from the space's own data. If the state is `free`, another Redlock client may still hold the
 * lock. With several leases, it describes the lease that ends last.
 */
export function computeLockState(
  leases: readonly Lease[],
  queue: LockQueue | undefined,
  nowMs: number,
): LockState {
  const lastFirst = (a: Lease, b: Lease) =>
    leftMs(b, nowMs) - leftMs(a, nowMs) ||
    closedForMs(b, nowMs) - closedForMs(a, nowMs) ||
    b.fence - a.fence;
  const [lease = null] = leases.toSorted(lastFirst);
  const waiters = queue?.waiters ?? [];
  const common = {
    fence: lease?.fence ?? 0,
    waiting: waiters.length,
    waiters: waiters.slice(0, LISTED_MAX).map(({ params: { owner }, arrivedAtMs }) => {
      return { owner, waitedMs: Math.max(0, Math.round(nowMs - arrivedAtMs)) };
    }),
  };
  const taking = queue?.taking ?? null;
  if (taking !== null) {
    return { ...common, state: "held", holder: taking.params.owner, expiresInMs: null };
  }
  const heldForMs = leftMs(lease, nowMs);
  if (lease !== null && heldForMs > 0) {
    return { ...common, state: "held", holder: lease.owner, expiresInMs: heldForMs };
  }
  const closedMs = closedForMs(lease, nowMs);
  const state = closedMs > 0 ? "delayed" : "free";
  return { ...common, state, holder: null, expiresInMs: closedMs > 0 ? closedMs : null };
}
