/**
 * @module
 * The script that lists the sessions of a user. The user's hash has one field for each session, so that one
 * round trip reads them all:
 *
 *     s:<public id>   `<created> <last seen> <expires> <device as JSON>`     times in ms since 1970
 *
 * The field is written when the session is created or touched. Without it the session has ended. The list leaves out
 * expired sessions; the next creation removes their fields.
 */
import type { RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import type { NoSession } from "../context.ts";
import { fieldPairs } from "../record.ts";
import { withAuthentication } from "./authenticate.ts";
import listSource from "./list.lua";
import type { SessionExpiry } from "./touch.ts";

export interface ListedSession {
  readonly publicId: string;
  /** The device name that was given when the session was created. */
  readonly device: string | null;
  readonly createdAtMs: number;
  /** Can lag by up to a tenth of the idle timeout, and at most by a day. */
  readonly lastSeenAtMs: number;
  readonly expiresAtMs: number;
}

export interface SessionsFound extends SessionExpiry {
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
  const [kind, now, kid, idleExpiresAt, absoluteExpiresAt, flat, idleTimeout] = list(reply);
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
  };
});

/** Decodes the user's hash. */
export function decodeListedSessions(flat: RedisReply | undefined): ListedSession[] {
  return fieldPairs(flat)
    .filter(([name]) => name.startsWith("s:"))
    .map(decodeListedSession);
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
