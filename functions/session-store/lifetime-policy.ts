/** How long sessions live. */
export interface SessionPolicy {
  /**
   * Idle timeout: a session expires after this long without use. Every write renews it. A read does so after a tenth of
   * this time, or after a day if that is sooner, so a session can expire that much earlier.
   */
  readonly idleMs: number;
  /** Absolute timeout: a session expires this long after creation, regardless of use. Default: 12 hours. */
  readonly absoluteMs: number;
  /** How long the old cookie stays valid after a periodic rotation. */
  readonly graceMs: number;
}

export const SESSION_POLICY: SessionPolicy = {
  idleMs: 30 * 60_000,
  absoluteMs: 12 * 60 * 60_000,
  graceMs: 30_000,
};

/**
 * The range of the timeouts that can be set for a single session. Browsers retain no cookie for longer than 400 days.
 */
export const TIMEOUT_MS_MIN = 60_000;
export const TIMEOUT_MS_MAX: number = 400 * 24 * 60 * 60_000;

/** The maximum total size of the fields and the cart, counting names, JSON values and quantities. */
export const SESSION_BYTES_MAX: number = 16 * 1024;
export const FIELDS_MAX = 1_024;
export const SKUS_MAX = 100;
export const QUANTITY_MAX = 999;
export const DEVICE_CHARACTERS_MAX = 128;
export const DEVICE: RegExp = /^[^\p{Cc}\p{Cs}]+$/u;
export const DEVICE_RULE = "must be at least one character, without control characters";

/** Cuts a device's name to its limit, because it is often a `User-Agent` header of any length. */
export function deviceLabel(device: string): string {
  return [...device.slice(0, 2 * DEVICE_CHARACTERS_MAX)].slice(0, DEVICE_CHARACTERS_MAX).join("");
}

/** The maximum number of active sessions per user. */
export const SESSIONS_MAX = 100;

/** The maximum number of a session's old tokens that are valid at once. A further rotation invalidates the oldest. */
export const PREDECESSORS_MAX = 8;

/**
 * Overrides the policy for one session: "stay signed in", or a short session on a shared computer. It applies for the
 * session's whole life, across rotations. Omitted values come from the policy.
 */
export interface SessionTimeouts {
  /** Idle timeout: the session expires after this long without use. Default: 30 minutes. */
  readonly idleMs?: number | undefined;
  /** Absolute timeout: the session expires this long after creation, regardless of use. Default: 12 hours. */
  readonly absoluteMs?: number | undefined;
}

export const TIMEOUT_RULE: string = `must be between ${TIMEOUT_MS_MIN} and ${TIMEOUT_MS_MAX}`;

/** Returns an error message such as `idleMs must …`, or null if the timeouts are valid. */
export function validateTimeouts(
  timeouts: SessionTimeouts,
  policy: Pick<SessionPolicy, "absoluteMs">,
): string | null {
  for (const field of ["idleMs", "absoluteMs"] as const) {
    const ms = timeouts[field];
    const isAllowed =
      ms === undefined || (Number.isInteger(ms) && ms >= TIMEOUT_MS_MIN && ms <= TIMEOUT_MS_MAX);
    if (!isAllowed) return `${field} ${TIMEOUT_RULE}`;
  }
  return isIdleWithinAbsolute(timeouts, policy) ? null : `idleMs ${formatIdleTimeoutRule(policy)}`;
}

/**
 * Whether the idle timeout is at most the absolute timeout. A longer idle timeout would never apply, and the caller
 * would get a shorter session than expected.
 */
export function isIdleWithinAbsolute(
  { idleMs = 0, absoluteMs }: SessionTimeouts,
  policy: Pick<SessionPolicy, "absoluteMs">,
): boolean {
  return idleMs <= (absoluteMs ?? policy.absoluteMs);
}

export function formatIdleTimeoutRule({ absoluteMs }: Pick<SessionPolicy, "absoluteMs">): string {
  return `must not exceed absoluteMs, which defaults to ${absoluteMs}`;
}
