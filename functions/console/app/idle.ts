/** @module Pauses all polls and demos while nobody uses the page, because each request costs the user's quota. */
import { signal } from "@preact/signals";

const IDLE_AFTER_MS = 120_000;
const USER_EVENTS = [
  "pointermove",
  "pointerdown",
  "click",
  "keydown",
  "wheel",
  "hashchange",
  "visibilitychange",
];

/** Whether two minutes have passed without any input. */
export const isIdle = signal(false);
/** When an idle page first held back a request. Null while it is in use, or has nothing to poll. */
export const pausedAt = signal<Date | null>(null);

const waitingLoops: (() => void)[] = [];

/** Starts tracking the user's input. Each page calls it once. */
export function watchActivity(): void {
  let idleTimer: ReturnType<typeof setTimeout> | undefined;
  const onActivity = () => {
    clearTimeout(idleTimer);
    idleTimer = setTimeout(() => (isIdle.value = true), IDLE_AFTER_MS);
    [isIdle.value, pausedAt.value] = [false, null];
    for (const resume of waitingLoops.splice(0)) resume();
  };
  for (const event of USER_EVENTS)
    addEventListener(event, onActivity, { capture: true, passive: true });
  onActivity();
}

/** Resolves as soon as the page is visible and not idle. Every loop waits for this before its next request. */
export async function untilInUse(): Promise<void> {
  while (document.hidden || isIdle.peek()) {
    if (isIdle.peek()) pausedAt.value ??= new Date();
    await new Promise<void>((resolve) => waitingLoops.push(resolve));
  }
}
