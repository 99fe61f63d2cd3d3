import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import { expired, integer, list, nullable } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { cookieKeys, type NoSession, type SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { tokenHash } from "../tokens.ts";
import { withAuthentication } from "./authenticate.ts";
import type { SessionKeys } from "./keys.ts";
import endSource from "./revoke.lua";
import endOthersSource from "./revoke-others.lua";

export interface EndOthersRequest {
  /** The same for every attempt of one call. */
  readonly operationId: string;
  /** The new token that the session gets if the caller's token is an old one from before a rotation. */
  readonly freshToken: string;
  /** The user's keys in the linked tenant. */
  readonly linked: SessionKeys | null;
  readonly attempt: WriteAttempt;
}

export interface EndOthersReply {
  readonly kind: "ended";
  readonly ended: number;
  /** How long the browser must retain the new cookie if the session has switched to `freshToken`, otherwise null. */
  readonly freshLifeMs: number | null;
}

/** Sends one attempt to end all sessions of the user but the caller's. */
export function sendEndOthers(
  context: SessionAccess,
  cookie: SessionCookie,
  { operationId, freshToken, linked, attempt: { timeoutMs, expiresAtMs } }: EndOthersRequest,
): Promise<EndOthersReply | NoSession | Expired> {
  const keys = cookieKeys(context, cookie);
  return runEndOthers(
    evenIfFull(context.redis),
    [
      keys.operation(operationId),
      keys.session,
      keys.user,
      ...(linked === null ? [] : [linked.user]),
    ],
    [
      tokenHash(cookie.token),
      cookie.publicId,
      tokenHash(freshToken),
      expiresAtMs,
      expiresAtMs + RESULT_MARGIN_MS,
    ],
    { timeoutMs },
  );
}

const runEndOthers = defineScript<
  [operation: string, session: string, user: string, ...linked: string[]],
  [
    tokenHash: string,
    publicId: string,
    freshHash: string,
    expiresAtMs: number,
    answerUntilMs: number,
  ],
  EndOthersReply | NoSession | Expired
>(withAuthentication(endOthersSource), (reply) => {
  const [kind, endedCount, , lifeMs] = list(reply);
  switch (kind) {
    case "ended":
      return { kind, ended: integer(endedCount), freshLifeMs: nullable(lifeMs, integer) };
    case "no_session":
      return { kind };
    default:
      return expired(reply);
  }
});

export interface EndReply {
  readonly kind: "ended" | "left_behind" | "no_session";
}

export interface EndRequest {
  /** The public id of the session to end, which may be the caller's own. */
  readonly publicId: string;
  /** That session's keys in the linked tenant. */
  readonly linked: SessionKeys | null;
  readonly attempt: WriteAttempt;
}

/** Sends one attempt to end a session. */
export function sendEnd(
  context: SessionAccess,
  cookie: SessionCookie,
  { publicId, linked, attempt: { timeoutMs, expiresAtMs } }: EndRequest,
): Promise<EndReply | Expired> {
  const keys = cookieKeys(context, cookie);
  const targetKeys = cookieKeys(context, { ...cookie, publicId });
  return runEnd(
    evenIfFull(context.redis),
    [
      keys.session,
      keys.user,
      targetKeys.session,
      ...(linked === null ? [] : [linked.user, linked.session]),
    ],
    [tokenHash(cookie.token), publicId, expiresAtMs],
    { timeoutMs },
  );
}

const runEnd = defineScript<
  [session: string, user: string, toEnd: string, ...linked: string[]],
  [tokenHash: string, publicId: string, expiresAtMs: number],
  EndReply | Expired
>(withAuthentication(endSource), (reply) => {
  const [kind] = list(reply);
  switch (kind) {
    case "ended":
    case "left_behind":
    case "no_session":
      return { kind };
    default:
      return expired(reply);
  }
});
