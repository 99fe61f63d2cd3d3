/**
 * @module
 * A lease, and how long it lasts by the clock of the lock server.
 */

/**
 * How long the holder may rely on a lease. Like Redlock, this subtracts 1 % and 2 ms for clocks that run at different
 * speeds.
 */
export function validityMs(ttlMs: number): number {
  return ttlMs - Math.floor(ttlMs / 100) - 2;
}

const DELAY_MS_MAX = 5_000;
/** Shorter leases have no delay. */
const DELAYED_TTL_MS_MIN = 1_000;

/**
 * How long a lock stays closed after a lease has expired, because the holder may not have noticed yet (the "lock-delay" of
 * Burrows, "The Chubby lock service", 2006).
 */
function lockDelayMs(ttlMs: number): number {
  return ttlMs < DELAYED_TTL_MS_MIN ? 0 : Math.min(DELAY_MS_MAX, Math.floor(ttlMs / 10));
}

/** The last lease of a lock, as stored in the rows. */
export interface Lease {
  /** All locks that it holds, the first one first. Missing when it is only one. Each has this lease in its row. */
  readonly locks?: readonly string[];
  /** How many may hold its lock at once, itself included (`semaphore-slots.ts`). Missing when it is alone. */
  readonly holders?: number | undefined;
  /** The lease's name, for its holder; also the value on the nodes: `<object>.<fence>.<random>`. */
  readonly lease: string;
  readonly fence: number;
  readonly owner: string;
  readonly request: string;
  /** Whether the caller chose the request's id, and can therefore repeat it. */
  readonly isRemembered: boolean;
  /** The one call that gets the grant as its answer. When it leaves, the lease ends. Null once several calls got it. */
  readonly call: string | null;
  readonly ttlMs: number;
  /** `held`: until `endsAtMs`. `over`: released at `endsAtMs`. */
  readonly state: "held" | "over";
  readonly endsAtMs: number;
  readonly holdEndsAtMs: number;
  /** Id of the request that released the lease, so that a repeat gets the same answer. */
  readonly endedBy: string | null;
}

/**
 * How long the lease is still held; 0 when it is over. Never longer than its `ttlMs`, even if the clock was set back.
 */
export function leftMs(lease: Lease | null, nowMs: number): number {
  if (lease === null || lease.state !== "held") return 0;
  return Math.max(0, Math.min(lease.endsAtMs - nowMs, lease.ttlMs));
}

/** All locks of a lease. `lock` is one of them. */
export function locksOf(lock: string, { locks }: Pick<Lease, "locks">): readonly string[] {
  return locks ?? [lock];
}

/**
 * The text in the row of a lock. Earlier versions, which may run again after a rollback, would extend a single lock of a
 * lease that holds several. So they read that its hold limit has been reached.
 */
export function storedLease(lease: Lease): string {
  const { locks, endsAtMs, holdEndsAtMs } = lease;
  if (locks === undefined) return JSON.stringify(lease);
  return JSON.stringify({ ...lease, holdEndsAtMs: endsAtMs, allHoldUntilMs: holdEndsAtMs });
}

export function readLease(stored: string): Lease {
  const { allHoldUntilMs, ...lease } = JSON.parse(stored);
  return allHoldUntilMs === undefined ? lease : { ...lease, holdEndsAtMs: allHoldUntilMs };
}

/** Why the lease with this name is over, judged by the last lease of its lock. */
export function endingOf(last: Lease | null, lease: string): "hold_limit" | "not_held" {
  if (last?.lease !== lease || last.state !== "held") return "not_held";
  const { ttlMs, endsAtMs, holdEndsAtMs } = last;
  return holdEndsAtMs - endsAtMs <= ttlMs - validityMs(ttlMs) ? "hold_limit" : "not_held";
}

/** How long the lock stays closed for the next owner: the rest of the lease, and the delay after it. */
export function closedForMs(lease: Lease | null, nowMs: number): number {
  if (lease === null || lease.state !== "held") return 0;
  const delayMs = lockDelayMs(lease.ttlMs);
  return Math.max(0, Math.min(lease.endsAtMs - nowMs, lease.ttlMs) + delayMs);
}
