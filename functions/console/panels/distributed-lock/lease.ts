/** @module What the demo knows about each lease, and whether two leases violate mutual exclusion. */

export interface Lease {
  readonly owner: string;
  /** Fencing token. */
  readonly fence: number;
  readonly fromMs: number;
  /** From then on its owner no longer relies on it: it was released, or its time is over. */
  readonly untilMs: number;
}

/** Whether a new lease breaks the promise: an earlier one is still held, or has no lower fencing token. */
export function isBroken(earlier: readonly Lease[], next: Lease): boolean {
  return earlier.some(({ fence, untilMs }) => untilMs > next.fromMs || fence >= next.fence);
}
