/**
 * @module
 * Ends the session that a sign-in has replaced. That is a second step, because the browser may never get the new cookie.
 *
 * Invariants:
 *
 * 1. A sign-in that fails, or whose result is unknown, leaves the previous session as it was.
 * 2. One that succeeds ends it after the response. In case that step is lost, the new session names its predecessor
 *    until then, and whichever call first presents the new cookie ends it.
 * 3. If the cart was adopted, changes to the old one between the two steps are applied to the new one. Fields are not,
 *    because they could undo what the sign-in has set.
 */
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import type { RedisReply } from "../../shared/redis/port.ts";
import { nullable, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import { warnOfFailure } from "../runtime/log.ts";
import type { SessionAccess } from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { QUANTITY_MAX } from "./lifetime-policy.ts";
import { withAuthentication } from "./redis/authenticate.ts";
import endReplacedSource from "./redis/end-replaced.lua";
import { sessionKeys } from "./redis/keys.ts";

/** Identifies a session, without giving access to it. */
export type SessionRef = Pick<SessionCookie, "tenant" | "userHash" | "publicId">;

/** Part of a script's reply. */
export interface Replacement {
  /** The session that this one has replaced, unless it is known to have ended. */
  readonly replaced: SessionRef | null;
}

/** How many sign-ins in a row can have lost their second step before a call stops following them. */
const PREDECESSORS_MAX = 4;

export function encodeSessionRef({ tenant, userHash, publicId }: SessionRef): string {
  return `${tenant} ${userHash} ${publicId}`;
}

export function decodeSessionRef(reply: RedisReply | undefined): SessionRef | null {
  const [tenant, userHash, publicId] = (nullable(reply, text) ?? "").split(" ");
  return tenant && userHash && publicId ? { tenant, userHash, publicId } : null;
}

const runEndReplaced = defineScript<
  [session: string, replaced: string, replacedUser: string],
  [publicId: string, quantityMax: number],
  Replacement & { readonly kind: "ended" }
>(withAuthentication(endReplacedSource), (reply) => ({
  kind: "ended",
  replaced: decodeSessionRef(reply),
}));

/**
 * Ends the session that `session` has replaced, and returns whether it did. A failure is only logged, because the call
 * that found the predecessor has succeeded, and the next one tries again.
 */
export async function endReplaced(
  context: SessionAccess,
  session: SessionRef,
  { replaced }: Replacement,
): Promise<boolean> {
  if (replaced === null || context.isSignInPending) return false;
  const keysOf = (ref: SessionRef) =>
    sessionKeys({ instance: context.instance, tenant: ref.tenant }, ref);
  let next: SessionRef | null = replaced;
  let successor = session;
  try {
    for (let step = 0; next !== null && step < PREDECESSORS_MAX; step += 1) {
      const old: SessionRef = next;
      const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs }) =>
        runEndReplaced(
          evenIfFull(context.redis),
          [keysOf(successor).session, keysOf(old).session, keysOf(old).user],
          [old.publicId, QUANTITY_MAX],
          { timeoutMs },
        ),
      );
      [successor, next] = [old, reply.replaced];
    }
    return true;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure("session-store: ending the session that a sign-in replaced failed", error);
    return false;
  }
}

/** Call this once the browser is certain to be sent the new cookie. */
export function completeSignIn(
  context: SessionAccess,
  session: SessionRef,
  replacement: Replacement,
): void {
  if (replacement.replaced === null) return;
  context.afterReply((stores) =>
    endReplaced({ ...context, ...stores, isSignInPending: false }, session, replacement),
  );
}
