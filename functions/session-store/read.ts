import { attemptRead } from "../../shared/kernel/attempts.ts";
import { type NoSession, type SessionAccess, type Successor, successorCookie } from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { cookieLifetimeMs, type Session } from "./record.ts";
import { sendRead } from "./redis/read-script.ts";
import { touchIfDue } from "./redis/touch.ts";

export type Read =
  | ({ readonly kind: "session"; readonly session: Session } & Successor)
  | NoSession;

/**
 * Reads a session in one round trip. Once a tenth of the idle timeout has passed, it also renews the session after the
 * response.
 */
export async function readSession(context: SessionAccess, cookie: SessionCookie): Promise<Read> {
  const found = await attemptRead(context.attempts, (timeoutMs) =>
    sendRead(context, cookie, timeoutMs),
  );
  if (found.kind === "no_session") return found;
  const { session, nowMs, kid, idleMs } = found;
  touchIfDue(context, cookie, { nowMs, idleMs, ...session });
  const successor = successorCookie(context, cookie, { kid, lifeMs: cookieLifetimeMs(session) });
  return { kind: "session", session, ...successor };
}
