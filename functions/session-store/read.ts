import { attemptRead } from "../../shared/kernel/attempts.ts";
import { integer, list, MalformedReply, nullable, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import {
  cookieKeys,
  type NoSession,
  type SessionAccess,
  type SuccessorCookie,
  successorCookie,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { cookieLifetimeMs, decodeSession, type Session } from "./record.ts";
import { withAuthentication } from "./redis/authenticate.ts";
import readSource from "./redis/read.lua";
import { touchIfDue } from "./redis/touch.ts";
import { tokenHash } from "./tokens.ts";

export interface SessionFound {
  readonly kind: "session";
  readonly session: Session;
  readonly nowMs: number;
  /** The id of the secret for the token's successor, or "" if the token is current. */
  readonly kid: string;
  /** The session's own idle timeout, or null if the policy's applies. */
  readonly idleMs: number | null;
}

/** Sends one attempt to read a session. */
function sendRead(
  context: SessionAccess,
  cookie: SessionCookie,
  timeoutMs: number,
): Promise<SessionFound | NoSession> {
  const keys = cookieKeys(context, cookie);
  return runRead(context.redis, [keys.session, keys.user], [tokenHash(cookie.token)], {
    timeoutMs,
  });
}

const runRead = defineScript<
  [session: string, user: string],
  [tokenHash: string],
  SessionFound | NoSession
>(withAuthentication(readSource), (reply) => {
  const [kind, now, kid, flat, idleTimeout] = list(reply);
  if (kind === "no_session") return { kind };
  if (kind !== "session") throw new MalformedReply();
  return {
    kind,
    session: decodeSession(flat),
    nowMs: integer(now),
    kid: text(kid),
    idleMs: nullable(idleTimeout, integer),
  };
});

export type ReadSessionResult =
  | ({ readonly kind: "session"; readonly session: Session } & SuccessorCookie)
  | NoSession;

/**
 * Reads a session in one round trip. Once a tenth of the idle timeout has passed, it also renews the session after the
 * response.
 */
export async function readSession(
  context: SessionAccess,
  cookie: SessionCookie,
): Promise<ReadSessionResult> {
  const found = await attemptRead(context.attempts, (timeoutMs) =>
    sendRead(context, cookie, timeoutMs),
  );
  if (found.kind === "no_session") return found;
  const { session, nowMs, kid, idleMs } = found;
  touchIfDue(context, cookie, { nowMs, idleMs, ...session });
  const successor = successorCookie(context, cookie, { kid, lifeMs: cookieLifetimeMs(session) });
  return { kind: "session", session, ...successor };
}
