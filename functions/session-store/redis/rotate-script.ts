import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { expired, integer, list, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { keysOf, type NoSession, type SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { PREDECESSORS_MAX } from "../lifetime-policy.ts";
import type { Lifetime } from "../record.ts";
import { tokenHash } from "../tokens.ts";
import rotateSource from "./rotate.lua";

export interface Rotation {
  /** The token that follows the cookie's. */
  readonly successor: string;
  /** Names the secret that `successor` is derived from; "" for a random one. */
  readonly kid: string;
  /** How long the old token stays valid; 0 ends it, and all before it, at once. */
  readonly graceMs: number;
  readonly attempt: WriteAttempt;
}

export interface RotationDone extends Omit<Lifetime, "publicId"> {
  readonly kind: "rotated";
  /** Of the successor that the store knows: another request may have rotated the token first. */
  readonly kid: string;
  readonly nowMs: number;
  /** As `touchIfDue` takes it. */
  readonly idleMs: number | null;
}

/** Sends one attempt of a rotation. */
export function sendRotation(
  access: SessionAccess,
  cookie: SessionCookie,
  { successor, kid, graceMs, attempt: { timeoutMs, expiresAtMs } }: Rotation,
): Promise<RotationDone | NoSession | Expired> {
  const keys = keysOf(access, cookie);
  return runRotate(
    access.redis,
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
