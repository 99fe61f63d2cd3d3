import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import { expired, list } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { cookieKeys, type SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { tokenHash } from "../tokens.ts";
import type { SessionKeys } from "./keys.ts";
import endSource from "./revoke.lua";

export interface EndReply {
  readonly kind: "ended" | "left_behind" | "no_session";
}

export interface Ending {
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
  { publicId, linked, attempt: { timeoutMs, expiresAtMs } }: Ending,
): Promise<EndReply | Expired> {
  const keys = cookieKeys(context, cookie);
  const toEnd = cookieKeys(context, { ...cookie, publicId });
  return runEnd(
    evenIfFull(context.redis),
    [
      keys.session,
      keys.user,
      toEnd.session,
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
>(withClock(endSource), (reply) => {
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
