import { attemptRead } from "../../shared/kernel/attempts.ts";
import {
  linkedCookieKeys,
  type NoSession,
  type SessionAccess,
  type Successor,
  successorCookie,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { cookieLifetimeMs } from "./record.ts";
import { type ListedSession, sendList } from "./redis/list-script.ts";
import { touchIfDue } from "./redis/touch.ts";
import type { LegacyOwner } from "./tenants.ts";

export interface Device extends Omit<ListedSession, "expiresAtMs"> {
  /** Whether this is the caller's own session. */
  readonly isCurrent: boolean;
}

export type Devices =
  | ({
      readonly kind: "sessions";
      /** Oldest first. */
      readonly devices: readonly Device[];
    } & Successor)
  | NoSession;

/** Lists where the user is signed in, in one round trip. Counts as use of the session, like a read. */
export async function listSessions(
  context: SessionAccess,
  cookie: SessionCookie,
  legacyOwner?: LegacyOwner,
): Promise<Devices> {
  const linked = linkedCookieKeys(context, cookie, legacyOwner);
  const found = await attemptRead(context.attempts, (timeoutMs) =>
    sendList(context, cookie, { linked, timeoutMs }),
  );
  if (found.kind === "no_session") return found;
  touchIfDue(context, cookie, found);
  const devices = openSessions(found).map(({ expiresAtMs: _, ...device }) => ({
    ...device,
    isCurrent: device.publicId === cookie.publicId,
  }));
  const { kid, nowMs, absoluteExpiresAtMs } = found;
  const createdAtMs = devices.find(({ isCurrent }) => isCurrent)?.createdAtMs ?? nowMs;
  const lifeMs = cookieLifetimeMs({ createdAtMs, absoluteExpiresAtMs });
  return { kind: "sessions", devices, ...successorCookie(context, cookie, { kid, lifeMs }) };
}

/** Returns the listed sessions that have not expired, oldest first. */
export function openSessions({
  sessions,
  nowMs,
}: {
  readonly sessions: readonly ListedSession[];
  readonly nowMs: number;
}): ListedSession[] {
  return sessions
    .filter(({ expiresAtMs }) => expiresAtMs > nowMs)
    .sort((a, b) => a.createdAtMs - b.createdAtMs || (a.publicId < b.publicId ? -1 : 1));
}
