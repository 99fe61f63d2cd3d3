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
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import {
  markAmbiguous,
  type NoSession,
  newToken,
  type SessionAccess,
  signCookie,
  successorCookie,
  type UnknownSecret,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { cookieLifetimeMs, type Lifetime } from "./record.ts";
import { sendRotation } from "./redis/rotate-script.ts";
import { touchIfDue } from "./redis/touch.ts";
import { deriveSuccessor } from "./tokens.ts";

export const ROTATION_REASONS = ["login", "periodic"] as const;

export type RotationReason = (typeof ROTATION_REASONS)[number];

export type Rotated =
  | (Lifetime & { readonly kind: "rotated"; readonly cookie: string })
  | NoSession
  | UnknownSecret;

/** Rotates the token in one round trip, and returns the new cookie. */
export async function rotateSession(
  context: SessionAccess,
  cookie: SessionCookie,
  reason: RotationReason,
): Promise<Rotated> {
  const [newest] = context.secrets;
  const isLogin = reason === "login";
  const successor = isLogin ? newToken(context) : deriveSuccessor(cookie.token, newest.secret);
  const kid = isLogin ? "" : newest.kid;
  const graceMs = isLogin ? 0 : context.policy.graceMs;
  const written = await attemptWrite("redis", context.attempts, (attempt) =>
    sendRotation(context, cookie, { successor, kid, graceMs, attempt }),
  );
  const reply = markAmbiguous(written);
  if (reply.kind === "no_session") return reply;
  const { kid: knownKid, nowMs, idleMs, ...times } = reply;
  const next = isLogin
    ? signCookie(context, { ...cookie, token: successor }, newest)
    : successorCookie(context, cookie, { kid: knownKid, lifeMs: cookieLifetimeMs(times) }).cookie;
  if (next === null) return { kind: "unknown_secret" };
  touchIfDue(context, isLogin ? { ...cookie, token: successor } : cookie, {
    nowMs,
    idleMs,
    ...times,
  });
  return { ...times, publicId: cookie.publicId, cookie: next };
}
