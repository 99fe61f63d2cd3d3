/**
 * @module
 * The arithmetic of `sliding-window`: computes when a rejected check can be retried.
 */
import { weighted } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import type { Policy } from "../policy.ts";

export interface RejectedCheck {
  readonly cost: number;
  /** Units used in the current window. `usedBefore` is the count of the previous window. */
  readonly used: number;
  readonly usedBefore: number;
  /** The time since the current window started. */
  readonly sinceStartMs: number;
}

/**
 * Returns the time until a rejected check can be allowed, in this window or the next, if nothing else is charged first.
 */
export function slidingWaitMs(
  { limit, windowMs }: Pick<Policy, "limit" | "windowMs">,
  { cost, used, usedBefore, sinceStartMs }: RejectedCheck,
): number {
  const inThisMs = roomAfterMs(usedBefore, limit - cost - used, windowMs);
  if (inThisMs < windowMs) return Math.max(1, inThisMs - sinceStartMs);
  return windowMs - sinceStartMs + roomAfterMs(used, limit - cost, windowMs);
}

/**
 * Returns how far into a window the weighted count of the previous window drops to `room` or less. Returns `windowMs`
 * if that does not happen within the window.
 */
function roomAfterMs(usedBefore: number, room: number, windowMs: number): number {
  if (room < 0) return windowMs;
  const earliestMs = Math.floor(windowMs * (1 - (room + 1) / usedBefore));
  let afterMs = usedBefore <= room ? 0 : Math.max(0, earliestMs);
  // Corrects for rounding, in at most two iterations.
  while (afterMs < windowMs && weighted(usedBefore, afterMs, windowMs) > room) afterMs += 1;
  return afterMs;
}
