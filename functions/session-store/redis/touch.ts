import { attemptWrite } from "../../../shared/kernel/attempts.ts";
import type { SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { sendUpdate } from "./update-script.ts";

/** A session's expiry times and the current time, by the store's clock. */
export interface SessionExpiry {
  readonly nowMs: number;
  readonly idleExpiresAtMs: number;
  readonly absoluteExpiresAtMs: number;
  /** The session's own idle timeout, or null if the policy's applies. */
  readonly idleMs: number | null;
}

/**
 * Maximum interval between renewals of a session in use, so that a session with a long idle timeout expires at most a
 * day early.
 */
const TOUCH_INTERVAL_MS_MAX = 24 * 60 * 60_000;

/**
 * Whether to renew the session. That is due after a tenth of the idle timeout, unless the absolute timeout ends the
 * session first.
 */
export function isTouchDue(expiry: Omit<SessionExpiry, "idleMs">, idleMs: number): boolean {
  const { nowMs, idleExpiresAtMs, absoluteExpiresAtMs } = expiry;
  const touchIntervalMs = Math.min(idleMs / 10, TOUCH_INTERVAL_MS_MAX);
  return (
    idleExpiresAtMs - nowMs < idleMs - touchIntervalMs && idleExpiresAtMs < absoluteExpiresAtMs
  );
}

/**
 * Renews the session's idle timeout after the response, if that is due. If the renewal fails, the next call tries
 * again.
 */
export function touchIfDue(
  context: SessionAccess,
  cookie: SessionCookie,
  expiry: SessionExpiry,
): void {
  if (!isTouchDue(expiry, expiry.idleMs ?? context.policy.idleMs)) return;
  context.afterReply((stores) =>
    attemptWrite("redis", stores.attempts, (attempt) =>
      sendUpdate({ ...context, ...stores }, cookie, {
        changes: [],
        operation: { id: "touch", fingerprint: "-", nonce: context.newId(), resultTtlMs: 0 },
        version: null,
        needsCart: false,
        attempt,
      }),
    ),
  );
}
