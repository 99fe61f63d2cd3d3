/** @module The animation clock. It runs while the page is visible. */
import { signal } from "@preact/signals";

/** With reduced motion, the timeline advances in larger steps. */
const TICK_INTERVAL_MS = matchMedia("(prefers-reduced-motion: reduce)").matches ? 500 : 100;

/** The current time, from `performance.now()`. */
export const nowMs = signal(performance.now());

setInterval(() => {
  if (!document.hidden) nowMs.value = performance.now();
}, TICK_INTERVAL_MS);
