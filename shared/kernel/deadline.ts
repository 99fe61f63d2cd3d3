import type { Clock } from "./time.ts";

/** A store starts rejecting a write this long before the caller's deadline. */
export const WRITE_EXPIRY_MARGIN_MS = 100;

/**
 * Maximum time by which event loop stalls can extend a call, so that the call ends even in an isolate that is always
 * busy.
 */
export const STALLED_MS_MAX = 10_000;

/** The time at which the caller stops waiting for a result. */
export interface Deadline {
  /** Milliseconds since 1970 UTC, by the Worker's clock. */
  readonly expiresAtMs: number;
  /** When the call began. Only an outage that was known by then takes away its retries (`outage-rule.ts`). */
  readonly startedAtMs?: number | undefined;
  /** Set once the whole call is known to be a read, which may give up early on a hanging store. */
  isRead?: boolean | undefined;
  /** Never negative. */
  remainingMs(): number;
  /**
   * Extends `remainingMs` by a period in which the isolate was too busy to work on the call. Overlapping periods count
   * once. `expiresAtMs` does not change, because the caller relies on no write taking effect after it.
   */
  readonly exclude?:
    | ((stall: { readonly fromMs: number; readonly toMs: number }) => void)
    | undefined;
}

export function deadlineAfter(clock: Clock, ms: number): Deadline {
  const startedAtMs = clock();
  const expiresAtMs = startedAtMs + ms;
  let excludedMs = 0;
  let excludedUntilMs = Number.NEGATIVE_INFINITY;
  return {
    startedAtMs,
    expiresAtMs,
    isRead: false,
    remainingMs: () => Math.max(0, expiresAtMs + excludedMs - clock()),
    exclude({ fromMs, toMs }) {
      const newMs = Math.max(0, toMs - Math.max(fromMs, excludedUntilMs));
      excludedMs = Math.min(excludedMs + newMs, STALLED_MS_MAX);
      excludedUntilMs = Math.max(excludedUntilMs, toMs);
    },
  };
}
