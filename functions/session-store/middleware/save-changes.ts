/**
 * @module
 * Saves what a route has changed in its session: when the route returns, and later, as from a streamed page.
 */
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { runMonitored } from "../../http/hono/monitoring-hook.ts";
import type { SaveFailure } from "./current-session.ts";
import type { Exchange } from "./exchange.ts";
import type { LoadedSession } from "./loaded-session.ts";
import { catchStoreFailure } from "./request-session.ts";
import { onSessionEvent } from "./session-events.ts";

const SAVE_OPERATION = { operation: "session-store.middleware-save" };

/**
 * Returns null, or why the changes are lost. A sign-in is undone if any of its changes are, because they may have
 * restricted the session, as the mark of a pending second factor does.
 */
export async function saveChanges(
  exchange: Exchange,
  session: LoadedSession,
): Promise<SaveFailure | "store_unavailable" | null> {
  const { tenant } = session;
  const labels = { ...SAVE_OPERATION, tenant, isExempt: session.changes().length === 0 };
  const failure = await catchStoreFailure({ action: "saving a session", tenant }, () =>
    runMonitored(exchange, labels, () => session.save()),
  );
  if (exchange.createdCookie !== undefined && session.hasLostChanges)
    await catchStoreFailure({ action: "undoing a sign-in", tenant }, () =>
      session.abandon({ isSignInPending: exchange.pendingSignIns !== undefined }),
    );
  return failure;
}

/** Call this once the route has returned. From then on, each change is saved at once, and a rotation throws. */
export function saveLateChanges(exchange: Exchange, session: LoadedSession): void {
  let isScheduled = false;
  session.isSavedInBackground = true;
  onSessionEvent(session, (event) => {
    if (event === "rotating" || event === "rotation") assertCookieCanBeSent(exchange);
    if (event !== "field" || isScheduled) return;
    isScheduled = true;
    // Changes that are made together are saved together.
    const saving = Promise.resolve().then(() => {
      isScheduled = false;
      return saveChanges(exchange, session);
    });
    exchange.executionCtx.waitUntil(saving);
  });
}

export function assertCookieCanBeSent({ hasRouteReturned }: Exchange): void {
  if (!hasRouteReturned) return;
  throw reportMistake(
    new TypeError(
      "The route has returned its response, so the browser cannot get a new session cookie. Sign in or rotate before the response starts to stream.",
    ),
  );
}
