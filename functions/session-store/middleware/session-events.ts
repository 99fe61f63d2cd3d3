/**
 * @module
 * Tells the middleware what a route does to its session, without adding to the session's public methods.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";

/** `rotating` comes before a rotation, so that a listener can prevent it by throwing. The others come afterwards. */
type SessionEvent = "field" | "rotating" | "rotation" | "sign-in" | "sign-out";
type Listener = (event: SessionEvent) => void;

const listeners = /* @__PURE__ */ isolateWide(
  "session-listeners@1",
  () => new WeakMap<object, readonly Listener[]>(),
);

export function onSessionEvent(session: object, listener: Listener): void {
  listeners.set(session, [...(listeners.get(session) ?? []), listener]);
}

export function emitSessionEvent(session: object, event: SessionEvent): void {
  for (const listener of listeners.get(session) ?? []) listener(event);
}
