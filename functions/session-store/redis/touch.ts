import { attemptWrite } from "../../../shared/kernel/attempts.ts";
import type { SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { sendUpdate } from "./update-script.ts";

/** How long a session still lives, by the store's clock. */
export interface Life {
  readonly nowMs: number;
  readonly idleExpiresAtMs: number;
  readonly absoluteExpiresAtMs: number;
  /** The session's own idle limit; null where the policy decides. */
  readonly idleMs: number | null;
}

/** Use is recorded after this time at the latest, so that long sessions also end when they should. */
const RECORDED_AFTER_MS_MAX = 24 * 60 * 60_000;

/** Whether to record the use: after a tenth of the idle limit, unless the absolute limit ends the session anyway. */
export function isTouchDue(life: Omit<Life, "idleMs">, idleMs: number): boolean {
  const { nowMs, idleExpiresAtMs, absoluteExpiresAtMs } = life;
  const recordedAfterMs = Math.min(idleMs / 10, RECORDED_AFTER_MS_MAX);
  return (
    idleExpiresAtMs - nowMs < idleMs - recordedAfterMs && idleExpiresAtMs < absoluteExpiresAtMs
  );
}

/**
 * Records after the reply that the session is in use, which moves its idle limit. If that fails, the next call does
 * it.
 */
export function touchIfDue(access: SessionAccess, cookie: SessionCookie, life: Life): void {
  if (!isTouchDue(life, life.idleMs ?? access.policy.idleMs)) return;
  access.afterReply((stores) =>
    attemptWrite("redis", stores.attempts, (attempt) =>
      sendUpdate({ ...access, ...stores }, cookie, {
        changes: [],
        operation: { id: "touch", fingerprint: "-", nonce: access.newId(), resultTtlMs: 0 },
        version: null,
        needsCart: false,
        attempt,
      }),
    ),
  );
}
