/** @module The animation clock. It runs while the page is visible. */
import { signal } from "@preact/signals";

/** For people who want less motion, a timeline moves in steps. */
const EVERY_MS = matchMedia("(prefers-reduced-motion: reduce)").matches ? 500 : 100;

/** On the clock of `performance.now()`. */
export const nowMs = signal(performance.now());

setInterval(() => {
  if (!document.hidden) nowMs.value = performance.now();
}, EVERY_MS);
