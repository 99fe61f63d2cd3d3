import { withClock } from "../../../shared/redis/clock.ts";
import { integer, list, MalformedReply, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { cookieKeys, type NoSession, type SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { decodeSession, type Session } from "../record.ts";
import { tokenHash } from "../tokens.ts";
import readSource from "./read.lua";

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
export function sendRead(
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
>(withClock(readSource), (reply) => {
  const [kind, now, kid, flat, idle] = list(reply);
  if (kind === "no_session") return { kind };
  if (kind !== "session") throw new MalformedReply();
  return {
    kind,
    session: decodeSession(flat),
    nowMs: integer(now),
    kid: text(kid),
    idleMs: nullable(idle, integer),
  };
});
