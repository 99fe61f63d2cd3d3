import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { expired, integer, list, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { cookieKeys, type NoSession, type SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { PREDECESSORS_MAX } from "../lifetime-policy.ts";
import type { Lifetime } from "../record.ts";
import { tokenHash } from "../tokens.ts";
import rotateSource from "./rotate.lua";

export interface Rotation {
  /** The token that replaces the cookie's token. */
  readonly successor: string;
  /** The id of the secret that `successor` is derived from, or "" if the successor is random. */
  readonly kid: string;
  /** How long the old token stays valid. 0 invalidates it and all its predecessors immediately. */
  readonly graceMs: number;
  readonly attempt: WriteAttempt;
}

export interface RotationDone extends Omit<Lifetime, "publicId"> {
  readonly kind: "rotated";
  /**
   * The secret id of the stored successor. It can differ from the one sent, if another request rotated the token first.
   */
  readonly kid: string;
  readonly nowMs: number;
  /** The session's own idle timeout, or null if the policy's applies. */
  readonly idleMs: number | null;
}

/** Sends one attempt to rotate a session's token. */
export function sendRotation(
  context: SessionAccess,
  cookie: SessionCookie,
  { successor, kid, graceMs, attempt: { timeoutMs, expiresAtMs } }: Rotation,
): Promise<RotationDone | NoSession | Expired> {
  const keys = cookieKeys(context, cookie);
  return runRotate(
    context.redis,
    [keys.session, keys.user],
    [tokenHash(cookie.token), tokenHash(successor), kid, expiresAtMs, graceMs, PREDECESSORS_MAX],
    { timeoutMs },
  );
}

const runRotate = defineScript<
  [session: string, user: string],
  [
    tokenHash: string,
    successorHash: string,
    kid: string,
    expiresAtMs: number,
    graceMs: number,
    predecessorsMax: number,
  ],
  RotationDone | NoSession | Expired
>(withClock(rotateSource), (reply) => {
  const [kind, fact, created, until, absolute, now, idle] = list(reply);
  switch (kind) {
    case "rotated":
      return {
        kind,
        kid: text(fact),
        createdAtMs: integer(created),
        idleExpiresAtMs: integer(until),
        absoluteExpiresAtMs: integer(absolute),
        nowMs: integer(now),
        idleMs: nullable(idle, integer),
      };
    case "no_session":
      return { kind };
    default:
      return expired(reply);
  }
});
