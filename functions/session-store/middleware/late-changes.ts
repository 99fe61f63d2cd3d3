/**
 * @module
 * Logs changes that come too late to be saved or sent, such as those of a component in a streamed page.
 */
import type { CurrentSession } from "./current-session.ts";
import type { Exchange } from "./exchange.ts";
import { onSessionEvent } from "./session-events.ts";

const LATE_FIELD =
  "session-store: a field was changed after the route had returned, for example while the response was streaming, so it is not saved. Change it before the response starts, or call `await session.save()` right after the change.";
const LATE_COOKIE =
  "session-store: a sign-in or rotation came after the route had returned. If the response was already streaming, the browser does not get the new cookie and is signed out. Sign in or rotate before the response starts.";

export function logLateChanges(exchange: Exchange, session: CurrentSession): void {
  let hasLogged = false;
  onSessionEvent(session, (event) => {
    if (event === "rotation") logIfCookieIsLate(exchange);
    if (event !== "field" || !exchange.hasRouteReturned) return;
    // Give the caller the chance to call `save()` itself.
    void Promise.resolve().then(() => {
      if (hasLogged || session.changes().length === 0) return;
      hasLogged = true;
      console.error(LATE_FIELD);
    });
  });
}

export function logIfCookieIsLate({ hasRouteReturned }: Exchange): void {
  if (hasRouteReturned) console.error(LATE_COOKIE);
}
