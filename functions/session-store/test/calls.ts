/**
 * @module
 * Short forms of the operations for tests. A cookie is given as its text.
 */
import type { Change, Fields } from "../changes.ts";
import { type SessionCookie, verifyCookie } from "../cookie.ts";
import { createSession } from "../create.ts";
import { listSessions } from "../devices.ts";
import type { SessionTimeouts } from "../lifetime-policy.ts";
import { readSession } from "../read.ts";
import { hashUserId } from "../redis/keys.ts";
import { endOtherSessions, endSession } from "../revoke.ts";
import { type RotationReason, rotateSession } from "../rotate.ts";
import { type UpdateOptions, updateSession } from "../update.ts";
import { endUserSession, endUserSessions, listUserSessions } from "../user-sessions.ts";
import { type Fixture, NEW_SECRET, OLD_SECRET } from "./fixture.ts";

export interface NewSessionOptions extends SessionTimeouts {
  readonly userId?: string;
  readonly data?: Fields;
  readonly device?: string | null;
  readonly idempotencyKey?: string | null;
  readonly isGuest?: boolean;
  /** The cookie of the session to adopt. */
  readonly adopts?: string;
}

interface Timed {
  readonly deadlineMs?: number;
}

const userOf = (userId: string) => ({ tenant: "test", userHash: hashUserId(userId) });

export function createCalls(fixture: Fixture) {
  const opened = (text: string): SessionCookie => {
    const cookie = verifyCookie(text, {
      instance: fixture.instance,
      secrets: [OLD_SECRET, NEW_SECRET],
    });
    if (cookie === null) throw new Error("the cookie was not made here");
    return cookie;
  };
  const create = ({
    userId = `user-${crypto.randomUUID()}`,
    data = [],
    device = null,
    idempotencyKey = null,
    deadlineMs,
    adopts,
    ...choices
  }: NewSessionOptions & Timed = {}) =>
    createSession(fixture.request(deadlineMs === undefined ? {} : { deadlineMs }), {
      tenant: "test",
      userId,
      data,
      device,
      idempotencyKey,
      ...choices,
      ...(adopts === undefined ? {} : { adopts: opened(adopts) }),
    });
  const update = (text: string, params: UpdateOptions, timed: Timed = {}) =>
    updateSession(fixture.request(timed), opened(text), params);
  return {
    opened,
    create,
    update,
    /** The cookie of a new session. */
    async signIn(options: NewSessionOptions = {}): Promise<string> {
      const created = await create(options);
      if (created.kind !== "created") throw new Error(`the session is ${created.kind}`);
      return created.cookie;
    },
    read: (text: string, timed: Timed = {}) => readSession(fixture.request(timed), opened(text)),
    /** Sets fields to numbers. */
    set: (text: string, fields: Readonly<Record<string, number>>, timed: Timed = {}) =>
      update(
        text,
        {
          changes: Object.entries(fields).map(
            ([field, value]): Change => ({
              kind: "set",
              name: `d:${field}`,
              value: String(value),
            }),
          ),
        },
        timed,
      ),
    rotate: (text: string, reason: RotationReason = "periodic", timed: Timed = {}) =>
      rotateSession(fixture.request(timed), opened(text), reason),
    list: (text: string) => listSessions(fixture.request(), opened(text)),
    end: (text: string, publicId?: string, timed: Timed = {}) =>
      endSession(fixture.request(timed), opened(text), publicId),
    endOthers: (text: string, timed: Timed = {}) =>
      endOtherSessions(fixture.request(timed), opened(text)),
    listOfUser: (userId: string) => listUserSessions(fixture.request(), userOf(userId)),
    endOfUser: (userId: string, publicId: string, timed: Timed = {}) =>
      endUserSession(fixture.request(timed), userOf(userId), publicId),
    endAllOfUser: (userId: string, timed: Timed = {}) =>
      endUserSessions(fixture.request(timed), userOf(userId)),
    /** Whether the cookie opens a session. */
    async isValid(text: string): Promise<boolean> {
      return (await readSession(fixture.request(), opened(text))).kind === "session";
    },
  };
}

/** Returns the new cookie of a result, or throws if there is none. */
export function nextCookie(reply: { readonly kind: string; readonly cookie?: string | null }) {
  if (typeof reply.cookie !== "string") throw new Error(`no cookie: ${reply.kind}`);
  return reply.cookie;
}
