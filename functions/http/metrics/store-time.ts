import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { WRITE_EXPIRY_MARGIN_MS } from "../../../shared/kernel/deadline.ts";

/** The time that a call's stores had. It starts when the body has arrived. */
export interface StoreTime {
  /** What the deadline left, without any time that the call was asked to wait. */
  readonly allowedMs: number;
  /** How much of it has passed, without stalls of the isolate. */
  readonly ranMs: number;
}

/** Starts measuring, and returns a function that reads the result. */
export function startStoreTime({ deadline, clock }: Attempts): () => StoreTime {
  const leftMs = deadline.remainingMs();
  const allowedMs = deadline.isRead
    ? leftMs
    : deadline.expiresAtMs - WRITE_EXPIRY_MARGIN_MS - clock();
  return () => ({ allowedMs, ranMs: Math.min(allowedMs, leftMs - deadline.remainingMs()) });
}
