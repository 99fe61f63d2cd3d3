/**
 * @module
 * The scripts for callers that do not have the user's cookie.
 */

import type { Expired } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { expired, integer, list, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import countSource from "./count-by-user.lua";
import listSource from "./list-by-user.lua";
import { decodeListedSessions, type ListedSession } from "./list-script.ts";
import endAllSource from "./revoke-all-by-user.lua";
import endSource from "./revoke-by-user.lua";
import ownersSource from "./session-owners.lua";

export const runList = defineScript<
  [user: string],
  [],
  { readonly nowMs: number; readonly sessions: readonly ListedSession[] }
>(withClock(listSource), (reply) => {
  const [now, flat] = list(reply);
  return { nowMs: integer(now), sessions: decodeListedSessions(flat) };
});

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

export const runEnd = defineScript<
  [user: string, session: string],
  [publicId: string, expiresAtMs: number],
  { readonly kind: "ended" } | Expired
>(withClock(endSource), (reply) => {
  const [kind] = list(reply);
  return kind === "ended" ? { kind } : expired(reply);
});

export interface EndAllReply {
  readonly kind: "ended";
  readonly count: number;
  /** The public ids of the ended sessions. Empty if an earlier attempt ended them. */
  readonly ended: readonly string[];
}

export const runEndAll = defineScript<
  [operation: string, user: string],
  [expiresAtMs: number, answerUntilMs: number],
  EndAllReply | Expired
>(withClock(endAllSource), (reply) => {
  const [kind, count, ended] = list(reply);
  if (kind !== "ended") return expired(reply);
  return { kind, count: integer(count), ended: list(ended).map(text) };
});
