/**
 * @module
 * The demo's record of a lease, and the check for mutual exclusion.
 */

export interface Lease {
  readonly owner: string;
  /** Fencing token. */
  readonly fence: number;
  readonly fromMs: number;
  /** When the owner stops relying on the lease, because it was released or has expired. */
  readonly untilMs: number;
}

/**
 * Whether a new lease violates the guarantee: an earlier lease is still held, or has an equal or higher fencing token.
 */
export function isBroken(earlier: readonly Lease[], next: Lease): boolean {
  return earlier.some(({ fence, untilMs }) => untilMs > next.fromMs || fence >= next.fence);
}
