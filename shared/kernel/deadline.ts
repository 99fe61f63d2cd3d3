import type { Clock } from "./time.ts";

/** A store starts rejecting a write this long before the caller's deadline. */
export const WRITE_EXPIRY_MARGIN_MS = 100;

/** The instant until which the caller waits for an answer. */
export interface Deadline {
  /** Milliseconds since 1970 UTC, by the Worker's clock. */
  readonly expiresAtMs: number;
  /** Never negative. */
  remainingMs(): number;
}

export function deadlineAfter(clock: Clock, ms: number): Deadline {
  const expiresAtMs = clock() + ms;
  return { expiresAtMs, remainingMs: () => Math.max(0, expiresAtMs - clock()) };
}
