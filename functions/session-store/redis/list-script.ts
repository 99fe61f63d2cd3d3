/**
 * @module
 * The script that lists the sessions of a user. The user's hash has one field for each session, so that one
 * round trip reads them all:
 *
 *     s:<public id>   `<created> <last seen> <expires> <device as JSON>`     times in ms since 1970
 *     r:<public id>   `<time> <time> 0 <public id of its successor>`           a sign-in has replaced this session
 *     o:<public id>   `<count> 0 0 -`                                          how many other sign-ins have got it too
 *
 * `s:` is written when the session is created or touched. Without it the session has ended. The list leaves out
 * expired sessions; the next creation removes their fields. The others have the form of an expired session, so that
 * scripts which only count or revoke can treat all fields alike.
 */
import type { RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import type { NoSession } from "../context.ts";
import { fieldPairs } from "../record.ts";
import { decodeSessionRef, type Replacement } from "../replaced.ts";
import { withAuthentication } from "./authenticate.ts";
import listSource from "./list.lua";
import type { SessionExpiry } from "./touch.ts";

/**
 * For how long a replaced session that has not ended yet is left out of its user's list and limit. After that, the
 * sign-in has probably failed, and the browser still has this session.
 */
export const REPLACEMENT_PENDING_MS = 60_000;

export interface ListedSession {
  readonly publicId: string;
  /** The device name that was given when the session was created. */
  readonly device: string | null;
  readonly createdAtMs: number;
  /** Can lag by up to a tenth of the idle timeout, and at most by a day. */
  readonly lastSeenAtMs: number;
  readonly expiresAtMs: number;
  /** The session that has replaced this one, if that sign-in is not complete. */
  readonly successorId?: string;
}

export interface SessionsFound extends SessionExpiry, Replacement {
  readonly kind: "sessions";
  readonly sessions: readonly ListedSession[];
  /** The id of the secret for the token's successor, or "" if the token is current. */
  readonly kid: string;
}

export const runList = defineScript<
  [session: string, user: string, ...linked: string[]],
  [tokenHash: string],
  SessionsFound | NoSession
>(withAuthentication(listSource), (reply) => {
  const [kind, now, kid, idleExpiresAt, absoluteExpiresAt, flat, replaced, idleTimeout] =
    list(reply);
  if (kind === "no_session") return { kind };
  if (kind !== "sessions") throw new MalformedReply();
  return {
    kind,
    sessions: decodeListedSessions(flat),
    nowMs: integer(now),
    idleExpiresAtMs: integer(idleExpiresAt),
    absoluteExpiresAtMs: integer(absoluteExpiresAt),
    idleMs: nullable(idleTimeout, integer),
    kid: text(kid),
    replaced: decodeSessionRef(replaced),
  };
});

/** Decodes the user's hash. */
export function decodeListedSessions(flat: RedisReply | undefined): ListedSession[] {
  const fields = new Map(fieldPairs(flat));
  return [...fields]
    .filter(([name]) => name.startsWith("s:"))
    .map(decodeListedSession)
    .map((session) => {
      const successorId = fields.get(`r:${session.publicId}`)?.split(" ").at(-1);
      return successorId === undefined ? session : { ...session, successorId };
    });
}

function decodeListedSession([name, value]: readonly [string, string]): ListedSession {
  const [createdAt, lastSeenAt, expiresAt, ...device] = value.split(" ");
  return {
    publicId: name.slice(2),
    device: parseDevice(device.join(" ")),
    createdAtMs: integer(createdAt),
    lastSeenAtMs: integer(lastSeenAt),
    expiresAtMs: integer(expiresAt),
  };
}

function parseDevice(json: string): string | null {
  try {
    const device: unknown = JSON.parse(json);
    return typeof device === "string" ? device : null;
  } catch {
    throw new MalformedReply();
  }
}
