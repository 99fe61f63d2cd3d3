/** @module Says that an idle page has stopped updating, so that nobody takes it for the current state. */
import { pausedAt } from "./idle.ts";

export function PauseNotice() {
  const time = pausedAt.value?.toLocaleTimeString(undefined, { timeStyle: "short" });
  return time === undefined ? null : (
    <aside class="paused" aria-label="Paused">
      <b>Paused at {time} to save requests.</b> Tap, move the mouse or press a key to continue.
    </aside>
  );
}
