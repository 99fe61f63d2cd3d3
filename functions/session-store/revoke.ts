/**
 * @module
 * Ends sessions: the caller's own, another one of the same user, or all others.
 *
 * Invariants:
 *
 * 1. A session ends with all its tokens, whichever of them the caller sends.
 * 2. Ending all others raises the user's epoch. An in-flight request for one of them sees a higher epoch than its own
 *    and changes nothing.
 * 3. After ending all others, the caller's session has one valid token. A stolen copy of an older or newer cookie of
 *    this session therefore stops working too.
 */

import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import {
  cookieKeys,
  linkedCookieKeys,
  markAmbiguous,
  type NoSession,
  newToken,
  type SessionAccess,
  type SuccessorCookie,
  signCookie,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { sessionKeys } from "./redis/keys.ts";
import { runEnd, runEndOthers } from "./redis/revoke-script.ts";
import { endReplaced } from "./replaced.ts";
import { tokenHash } from "./tokens.ts";

export type EndSessionResult =
  | { readonly kind: "ended" }
  /** The caller's session is open, but the token that was sent is no longer valid for it. */
  | { readonly kind: "left_behind" }
  /** The caller's session had already ended. */
  | NoSession;

/** Ends one session of the user in one round trip; by default the caller's own. */
export async function endSession(
  context: SessionAccess,
  cookie: SessionCookie,
  publicId: string = cookie.publicId,
): Promise<EndSessionResult> {
  const isOwn = publicId === cookie.publicId;
  const { session, user } = cookieKeys(context, cookie);
  const target = cookieKeys(context, { ...cookie, publicId });
  const linked = isOwn ? null : linkedCookieKeys(context, { ...cookie, publicId });
  const written = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    runEnd(
      evenIfFull(context.redis),
      [session, user, target.session, ...(linked === null ? [] : [linked.user, linked.session])],
      [tokenHash(cookie.token), publicId, expiresAtMs, context.isSignInPending ? "undo" : ""],
      { timeoutMs },
    ),
  );
  await endReplaced(context, cookie, written.reply);
  const { replaced: _, ...result } = markAmbiguous(written);
  return result;
}

/** Ends the session of each cookie, in one round trip, or in none if there are no cookies. */
export async function endSessions(
  context: SessionAccess,
  cookies: readonly SessionCookie[],
): Promise<void> {
  await Promise.all(cookies.map((cookie) => endSession(context, cookie)));
}

/**
 * If the caller sent a cookie from before a rotation, `cookie` is its replacement, and the session's only valid cookie.
 */
export type EndOthersResult =
  ({ readonly kind: "ended"; readonly ended: number } & SuccessorCookie) | NoSession;

/** Ends every session of the user but the caller's, in one round trip. */
export async function endOtherSessions(
  context: SessionAccess,
  cookie: SessionCookie,
): Promise<EndOthersResult> {
  const keys = cookieKeys(context, cookie);
  const linked = linkedCookieKeys(context, cookie);
  const [newestSecret] = context.secrets;
  // The session gets this token if the caller's is an old one from before a rotation.
  const freshToken = newToken(context);
  const operationKey = keys.operation(workerOperationId(context.newId()));
  const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
    runEndOthers(
      evenIfFull(context.redis),
      [operationKey, keys.session, keys.user, ...(linked === null ? [] : [linked.user])],
      [
        tokenHash(cookie.token),
        cookie.publicId,
        tokenHash(freshToken),
        expiresAtMs,
        expiresAtMs + RESULT_MARGIN_MS,
      ],
      { timeoutMs },
    ),
  );
  if (reply.kind === "no_session") return reply;
  await endReplaced(context, cookie, reply);
  const { kind, ended, freshLifeMs: lifeMs } = reply;
  if (lifeMs === null) return { kind, ended, cookie: null };
  return {
    kind,
    ended,
    cookie: signCookie(context, { ...cookie, token: freshToken }, newestSecret),
    lifeMs,
  };
}

/**
 * Deletes the hashes of ended sessions after the response, to free their memory. If that fails, Redis deletes them at
 * their idle timeout.
 */
export function removeAfterReply(
  context: SessionAccess,
  tenant: string,
  publicIds: readonly string[],
): void {
  if (publicIds.length === 0) return;
  const keys = publicIds.map(
    (publicId) =>
      sessionKeys({ instance: context.instance, tenant }, { userHash: "", publicId }).session,
  );
  context.afterReply(({ redis }) => redis.command(["DEL", ...keys]));
}
