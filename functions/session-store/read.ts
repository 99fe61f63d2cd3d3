import { attemptRead } from "../../shared/kernel/attempts.ts";
import { integer, list, MalformedReply, nullable, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import {
  cookieKeys,
  type NoSession,
  type ReadAccess,
  type SessionAccess,
  type SuccessorCookie,
  successorCookie,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { cookieLifetimeMs, decodeSession, type Session } from "./record.ts";
import { withAuthentication } from "./redis/authenticate.ts";
import readSource from "./redis/read.lua";
import { touchIfDue } from "./redis/touch.ts";
import { decodeSessionRef, endReplaced, type Replacement } from "./replaced.ts";
import { tokenHash } from "./tokens.ts";

export interface SessionFound extends Replacement {
  readonly kind: "session";
  readonly session: Session;
  readonly nowMs: number;
  /** The id of the secret for the token's successor, or "" if the token is current. */
  readonly kid: string;
  /** The session's own idle timeout, or null if the policy's applies. */
  readonly idleMs: number | null;
}

/** A reply confirms the isolate's clock if the store's time is this close to it, both before and after the request. */
const CLOCK_TOLERANCE_MS = 1_000;
const CONFIRMATION_TTL_MS = 10_000;

/**
 * How far the store's clock is ahead of the isolate's, if a recent reply has confirmed the latter. A read
 * then saves the `TIME` command. Without that check, a slow clock would put off the renewal until the session expired.
 */
const clockOffsets = new WeakMap<object, { readonly offsetMs: number; readonly atMs: number }>();

/** Sends one attempt to read a session. */
async function sendRead(
  context: SessionAccess,
  cookie: SessionCookie,
  timeoutMs: number,
): Promise<SessionFound | NoSession> {
  const keys = cookieKeys(context, cookie);
  // Nothing else identifies the database, so a call without a key shares its clock with no other call.
  const { redis, cacheKey = {}, attempts } = context;
  const sentAtMs = attempts.clock();
  const { offsetMs = 0, atMs: confirmedAtMs = -Infinity } = clockOffsets.get(cacheKey) ?? {};
  const isRecent = sentAtMs >= confirmedAtMs && sentAtMs < confirmedAtMs + CONFIRMATION_TTL_MS;
  const estimateMs = isRecent ? Math.ceil(sentAtMs + offsetMs) : 0;
  const found = await runRead(
    redis,
    [keys.session, keys.user],
    [tokenHash(cookie.token), estimateMs],
    { timeoutMs },
  );
  // A reply that only echoes the estimate confirms nothing.
  if (found.kind === "no_session" || found.nowMs === estimateMs) return found;
  const isConfirmed = [sentAtMs, attempts.clock()].every(
    (atMs) => Math.abs(found.nowMs - atMs) <= CLOCK_TOLERANCE_MS,
  );
  if (isConfirmed)
    clockOffsets.set(cacheKey, { offsetMs: found.nowMs - sentAtMs, atMs: attempts.clock() });
  else clockOffsets.delete(cacheKey);
  return found;
}

const runRead = defineScript<
  [session: string, user: string],
  [tokenHash: string, estimateMs: number],
  SessionFound | NoSession
>(withAuthentication(readSource), (reply) => {
  const [kind, now, kid, flat, replaced, idleTimeout] = list(reply);
  if (kind === "no_session") return { kind };
  if (kind !== "session") throw new MalformedReply();
  return {
    kind,
    session: decodeSession(flat),
    nowMs: integer(now),
    kid: text(kid),
    replaced: decodeSessionRef(replaced),
    idleMs: nullable(idleTimeout, integer),
  };
});

export type ReadSessionResult =
  ({ readonly kind: "session"; readonly session: Session } & SuccessorCookie) | NoSession;

/**
 * Reads a session in one round trip. Once a tenth of the idle timeout has passed, it also renews the session after the
 * response, unless `renew` is false.
 */
export async function readSession(
  context: ReadAccess,
  cookie: SessionCookie,
): Promise<ReadSessionResult> {
  const read = () =>
    attemptRead(context.attempts, (timeoutMs) => sendRead(context, cookie, timeoutMs));
  let found = await read();
  // Ending the predecessor can change the cart.
  if (found.kind === "session" && (await endReplaced(context, cookie, found))) found = await read();
  if (found.kind === "no_session") return found;
  const { session, nowMs, kid, idleMs } = found;
  if (context.renew !== false) touchIfDue(context, cookie, { nowMs, idleMs, ...session });
  const successor = successorCookie(context, cookie, { kid, lifeMs: cookieLifetimeMs(session) });
  return { kind: "session", session, ...successor };
}
