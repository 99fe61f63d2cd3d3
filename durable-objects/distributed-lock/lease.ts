/**
 * @module
 * The lease type, and calculations of its duration by the lock server's clock.
 */

/** How long the holder may rely on a lease. Like Redlock, this subtracts 1% plus 2 ms for clock drift. */
export function validityMs(ttlMs: number): number {
  return ttlMs - Math.floor(ttlMs / 100) - 2;
}

const LOCK_DELAY_MS_MAX = 5_000;
/** Leases with a shorter TTL have no lock delay. */
const LOCK_DELAY_TTL_MS_MIN = 1_000;

/**
 * How long a lock stays unavailable after a lease has expired, because the holder may not have noticed yet (the
 * "lock-delay" of Burrows, "The Chubby lock service", 2006).
 */
function lockDelayMs(ttlMs: number): number {
  return ttlMs < LOCK_DELAY_TTL_MS_MIN ? 0 : Math.min(LOCK_DELAY_MS_MAX, Math.floor(ttlMs / 10));
}

/** The latest lease of a lock, as stored in SQLite. */
export interface Lease {
  /**
   * All locks of the lease, starting with the lock that identifies its request. Each has this lease in its row. Omitted
   * for a single lock.
   */
  readonly locks?: readonly string[];
  /**
   * The maximum number of concurrent holders, including this one (see `semaphore-slots.ts`). Omitted for an exclusive
   * lease.
   */
  readonly holders?: number | undefined;
  /** The lease ID that the holder receives, which is also the key's value on the nodes: `<object>.<fence>.<random>`. */
  readonly lease: string;
  readonly fence: number;
  readonly owner: string;
  readonly request: string;
  /** Whether the caller chose the request ID, and can therefore retry the request. */
  readonly isRemembered: boolean;
  /**
   * The only call that received this grant. If its caller disconnects, the lease ends. Null once several calls have
   * received the grant.
   */
  readonly call: string | null;
  readonly ttlMs: number;
  /** In state `held`, the lease lasts until `endsAtMs`. In state `over`, it was released at `endsAtMs`. */
  readonly state: "held" | "over";
  readonly endsAtMs: number;
  readonly holdEndsAtMs: number;
  /** The ID of the request that released the lease, so that a retry gets the same result. */
  readonly endedBy: string | null;
}

/**
 * Returns the lease's remaining time, or 0 if it has ended. The result never exceeds `ttlMs`, even if the clock was set
 * back.
 */
export function remainingLeaseMs(lease: Lease | null, nowMs: number): number {
  if (lease === null || lease.state !== "held") return 0;
  return Math.max(0, Math.min(lease.endsAtMs - nowMs, lease.ttlMs));
}

/** Returns the fencing token in a lease ID, or -1 if the ID is malformed. */
export function fenceOf(lease: string): number {
  return Number(lease.split(".").at(-2)) || -1;
}

/** Returns all locks of a lease, given one of them. */
export function leaseLocks(lock: string, { locks }: Pick<Lease, "locks">): readonly string[] {
  return locks ?? [lock];
}

/** A stored multi-lock lease may have its hold limit in `allHoldUntilMs`, which then takes precedence. */
export function parseLease(stored: string): Lease {
  const { allHoldUntilMs, ...lease } = JSON.parse(stored);
  return allHoldUntilMs === undefined ? lease : { ...lease, holdEndsAtMs: allHoldUntilMs };
}

/** Returns why the lease with this ID has ended, based on the latest lease of its lock. */
export function getEndReason(latestLease: Lease | null, lease: string): "hold_limit" | "not_held" {
  if (latestLease?.lease !== lease || latestLease.state !== "held") return "not_held";
  const { ttlMs, endsAtMs, holdEndsAtMs } = latestLease;
  return holdEndsAtMs - endsAtMs <= ttlMs - validityMs(ttlMs) ? "hold_limit" : "not_held";
}

/** Returns how long the lock remains unavailable to the next owner: the rest of the lease, plus the lock delay. */
export function unavailableForMs(lease: Lease | null, nowMs: number): number {
  if (lease === null || lease.state !== "held") return 0;
  const delayMs = lockDelayMs(lease.ttlMs);
  return Math.max(0, Math.min(lease.endsAtMs - nowMs, lease.ttlMs) + delayMs);
}
