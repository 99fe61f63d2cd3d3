/**
 * @module
 * The scripts for callers that do not have the user's cookie.
 */

import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { expired, integer, list, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import countSource from "./count-by-user.lua";
import type { SessionKeys } from "./keys.ts";
import listSource from "./list-by-user.lua";
import { decodeListedSessions, type ListedSession } from "./list-script.ts";
import endAllSource from "./revoke-all-by-user.lua";
import endSource from "./revoke-by-user.lua";
import ownersSource from "./session-owners.lua";

export interface UserSessionsReply {
  readonly nowMs: number;
  readonly sessions: readonly ListedSession[];
}

/** Sends one attempt to list a user's sessions. */
export function sendListByUser(
  redis: RedisPort,
  userKey: string,
  timeoutMs: number,
): Promise<UserSessionsReply> {
  return runList(redis, [userKey], [], { timeoutMs });
}

const runList = defineScript<[user: string], [], UserSessionsReply>(
  withClock(listSource),
  (reply) => {
    const [now, flat] = list(reply);
    return { nowMs: integer(now), sessions: decodeListedSessions(flat) };
  },
);

/** Counts each user's active sessions. KEYS are the users' keys. */
export const countUserSessions = defineScript(withClock(countSource), (reply) =>
  list(reply).map((user) => {
    const [count, lastSeenAt, publicId] = list(user);
    return {
      sessions: integer(count),
      lastSeenAtMs: integer(lastSeenAt),
      publicId: text(publicId),
    };
  }),
);

/**
 * Reads the owner of each session. KEYS are the sessions' keys. `userId` is null for a session that no longer exists.
 */
export const readSessionOwners = defineScript(ownersSource, (reply) =>
  list(reply).map((session) => {
    const [userId, guest] = list(session);
    return { userId: nullable(userId, text), isGuest: guest === "1" };
  }),
);

export interface EndSessionRequest {
  readonly publicId: string;
  readonly attempt: WriteAttempt;
}

/** Sends one attempt to end one session. */
export function sendEndByUser(
  redis: RedisPort,
  keys: SessionKeys,
  { publicId, attempt: { timeoutMs, expiresAtMs } }: EndSessionRequest,
): Promise<{ readonly kind: "ended" } | Expired> {
  return runEnd(evenIfFull(redis), [keys.user, keys.session], [publicId, expiresAtMs], {
    timeoutMs,
  });
}

const runEnd = defineScript<
  [user: string, session: string],
  [publicId: string, expiresAtMs: number],
  { readonly kind: "ended" } | Expired
>(withClock(endSource), (reply) => {
  const [kind] = list(reply);
  return kind === "ended" ? { kind } : expired(reply);
});

export interface EndAllRequest {
  /** The same for every attempt of one call. */
  readonly operationKey: string;
  readonly userKey: string;
  readonly attempt: WriteAttempt;
}

export interface EndAllReply {
  readonly kind: "ended";
  readonly count: number;
  /** The public ids of the ended sessions. Empty if an earlier attempt ended them. */
  readonly ended: readonly string[];
}

/** Sends one attempt to end all sessions. */
export function sendEndAllByUser(
  redis: RedisPort,
  { operationKey, userKey, attempt: { timeoutMs, expiresAtMs } }: EndAllRequest,
): Promise<EndAllReply | Expired> {
  return runEndAll(
    evenIfFull(redis),
    [operationKey, userKey],
    [expiresAtMs, expiresAtMs + RESULT_MARGIN_MS],
    {
      timeoutMs,
    },
  );
}

const runEndAll = defineScript<
  [operation: string, user: string],
  [expiresAtMs: number, answerUntilMs: number],
  EndAllReply | Expired
>(withClock(endAllSource), (reply) => {
  const [kind, count, ended] = list(reply);
  if (kind !== "ended") return expired(reply);
  return { kind, count: integer(count), ended: list(ended).map(text) };
});
