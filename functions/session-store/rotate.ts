/**
 * @module
 * Rotation: gives a session a new token, so that a stolen token soon stops working. The session stays the same record
 * and only its token changes, so an edit during a rotation is not lost, and signing out with the old cookie ends the
 * session for the new one too.
 *
 * Invariants:
 *
 * 1. A token has one successor. It is derived from the token and a signing secret, and the store keeps the id (`kid`)
 *    of that secret. Every Worker therefore gives the same successor to any caller that presents the old token within
 *    the grace period.
 * 2. At a login (any change of privileges) the successor is random and there is no grace period: a token that was
 *    stolen or planted earlier stops working.
 */
import { attemptWrite, type Expired } from "../../shared/kernel/attempts.ts";
import { expired, integer, list, nullable, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import {
  cookieKeys,
  markAmbiguous,
  type NoSession,
  newToken,
  type SessionAccess,
  signCookie,
  successorCookie,
  type UnknownSecret,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { PREDECESSORS_MAX } from "./lifetime-policy.ts";
import { cookieLifetimeMs, type Lifetime } from "./record.ts";
import { withAuthentication } from "./redis/authenticate.ts";
import rotateSource from "./redis/rotate.lua";
import { touchIfDue } from "./redis/touch.ts";
import { decodeSessionRef, endReplaced, type Replacement } from "./replaced.ts";
import { deriveSuccessor, tokenHash } from "./tokens.ts";

export interface RotationReply extends Omit<Lifetime, "publicId">, Replacement {
  readonly kind: "rotated";
  /**
   * The secret id of the stored successor. It can differ from the one sent, if another request rotated the token first.
   */
  readonly kid: string;
  readonly nowMs: number;
  /** The session's own idle timeout, or null if the policy's applies. */
  readonly idleMs: number | null;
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
  RotationReply | NoSession | Expired
>(withAuthentication(rotateSource), (reply) => {
  const [kind, storedKid, createdAt, idleExpiresAt, absoluteExpiresAt, now, replaced, idleTimeout] =
    list(reply);
  switch (kind) {
    case "rotated":
      return {
        kind,
        kid: text(storedKid),
        createdAtMs: integer(createdAt),
        idleExpiresAtMs: integer(idleExpiresAt),
        absoluteExpiresAtMs: integer(absoluteExpiresAt),
        nowMs: integer(now),
        replaced: decodeSessionRef(replaced),
        idleMs: nullable(idleTimeout, integer),
      };
    case "no_session":
      return { kind };
    default:
      return expired(reply);
  }
});

export const ROTATION_REASONS = ["login", "periodic"] as const;

/** @useDeclaredType */
export type RotationReason = (typeof ROTATION_REASONS)[number];

export type RotateResult =
  (Lifetime & { readonly kind: "rotated"; readonly cookie: string }) | NoSession | UnknownSecret;

/** Rotates the token in one round trip, and returns the new cookie. */
export async function rotateSession(
  context: SessionAccess,
  cookie: SessionCookie,
  reason: RotationReason,
): Promise<RotateResult> {
  const [newestSecret] = context.secrets;
  const isLogin = reason === "login";
  const successor = isLogin
    ? newToken(context)
    : deriveSuccessor(cookie.token, newestSecret.secret);
  const kid = isLogin ? "" : newestSecret.kid;
  const graceMs = isLogin ? 0 : context.policy.graceMs;
  const keys = cookieKeys(context, cookie);
  const written = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    runRotate(
      context.redis,
      [keys.session, keys.user],
      [tokenHash(cookie.token), tokenHash(successor), kid, expiresAtMs, graceMs, PREDECESSORS_MAX],
      { timeoutMs },
    ),
  );
  const reply = markAmbiguous(written);
  if (reply.kind === "no_session") return reply;
  const { kid: successorKid, nowMs, idleMs, replaced, ...times } = reply;
  await endReplaced(context, cookie, { replaced });
  const newCookie = isLogin
    ? signCookie(context, { ...cookie, token: successor }, newestSecret)
    : successorCookie(context, cookie, { kid: successorKid, lifeMs: cookieLifetimeMs(times) })
        .cookie;
  if (newCookie === null) return { kind: "unknown_secret" };
  touchIfDue(context, isLogin ? { ...cookie, token: successor } : cookie, {
    nowMs,
    idleMs,
    ...times,
  });
  return { ...times, publicId: cookie.publicId, cookie: newCookie };
}
