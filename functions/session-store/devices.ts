import { attemptRead } from "../../shared/kernel/attempts.ts";
import {
  cookieKeys,
  linkedCookieKeys,
  type NoSession,
  type ReadAccess,
  type SuccessorCookie,
  successorCookie,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { cookieLifetimeMs } from "./record.ts";
import { type ListedSession, REPLACEMENT_PENDING_MS, runList } from "./redis/list-script.ts";
import { touchIfDue } from "./redis/touch.ts";
import { endReplaced } from "./replaced.ts";
import { tokenHash } from "./tokens.ts";

export interface Device extends Omit<ListedSession, "expiresAtMs" | "successorId"> {
  /** Whether this is the caller's own session. */
  readonly isCurrent: boolean;
}

export type DeviceListResult =
  | ({
      readonly kind: "sessions";
      /** Oldest first. */
      readonly devices: readonly Device[];
    } & SuccessorCookie)
  | NoSession;

/** Lists where the user is signed in, in one round trip. Counts as use of the session, like a read. */
export async function listSessions(
  context: ReadAccess,
  cookie: SessionCookie,
): Promise<DeviceListResult> {
  const { session, user } = cookieKeys(context, cookie);
  const linked = linkedCookieKeys(context, cookie);
  const linkedKeys = linked === null ? [] : [linked.user];
  const reply = await attemptRead(context.attempts, (timeoutMs) =>
    runList(context.redis, [session, user, ...linkedKeys], [tokenHash(cookie.token)], {
      timeoutMs,
    }),
  );
  if (reply.kind === "no_session") return reply;
  await endReplaced(context, cookie, reply);
  if (context.renew !== false) touchIfDue(context, cookie, reply);
  const sessions = reply.sessions.filter(({ publicId }) => publicId !== reply.replaced?.publicId);
  const devices = filterActiveSessions({ ...reply, sessions }, cookie.publicId).map(
    ({ expiresAtMs: _, ...device }) => ({
      ...device,
      isCurrent: device.publicId === cookie.publicId,
    }),
  );
  const { kid, nowMs, absoluteExpiresAtMs } = reply;
  const createdAtMs = devices.find(({ isCurrent }) => isCurrent)?.createdAtMs ?? nowMs;
  const lifeMs = cookieLifetimeMs({ createdAtMs, absoluteExpiresAtMs });
  return { kind: "sessions", devices, ...successorCookie(context, cookie, { kid, lifeMs }) };
}

/**
 * Returns the listed sessions that have not expired, oldest first. One that a sign-in is replacing is left out, unless it
 * is the caller's, so that a browser is not counted as two devices.
 */
export function filterActiveSessions(
  { sessions, nowMs }: { readonly sessions: readonly ListedSession[]; readonly nowMs: number },
  callerId?: string,
): Omit<ListedSession, "successorId">[] {
  const isBeingReplaced = ({ publicId, successorId }: ListedSession) => {
    const successor = sessions.find((other) => other.publicId === successorId);
    if (successor === undefined || publicId === callerId) return false;
    return nowMs < successor.createdAtMs + REPLACEMENT_PENDING_MS;
  };
  return sessions
    .filter((session) => session.expiresAtMs > nowMs && !isBeingReplaced(session))
    .map(({ successorId: _, ...session }) => session)
    .sort((a, b) => a.createdAtMs - b.createdAtMs || (a.publicId < b.publicId ? -1 : 1));
}
