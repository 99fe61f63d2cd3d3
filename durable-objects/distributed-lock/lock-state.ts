import { LISTED_WAITERS_MAX } from "../../shared/protocols/distributed-lock/limits.ts";
import { type Lease, remainingLeaseMs, unavailableForMs } from "./lease.ts";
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
  const byLatestEnd = (a: Lease, b: Lease) =>
    remainingLeaseMs(b, nowMs) - remainingLeaseMs(a, nowMs) ||
    unavailableForMs(b, nowMs) - unavailableForMs(a, nowMs) ||
    b.fence - a.fence;
  const [lease = null] = leases.toSorted(byLatestEnd);
  const waiters = queue?.waiters ?? [];
  const commonFields = {
    fence: lease?.fence ?? 0,
    waiting: waiters.length,
    waiters: waiters.slice(0, LISTED_WAITERS_MAX).map(({ params: { owner }, arrivedAtMs }) => {
      return { owner, waitedMs: Math.max(0, Math.round(nowMs - arrivedAtMs)) };
    }),
  };
  const acquiringWaiter = queue?.taking ?? null;
  if (acquiringWaiter !== null) {
    return {
      ...commonFields,
      state: "held",
      holder: acquiringWaiter.params.owner,
      expiresInMs: null,
    };
  }
  const heldForMs = remainingLeaseMs(lease, nowMs);
  if (lease !== null && heldForMs > 0) {
    return { ...commonFields, state: "held", holder: lease.owner, expiresInMs: heldForMs };
  }
  const unavailableMs = unavailableForMs(lease, nowMs);
  const state = unavailableMs > 0 ? "delayed" : "free";
  return {
    ...commonFields,
    state,
    holder: null,
    expiresInMs: unavailableMs > 0 ? unavailableMs : null,
  };
}
