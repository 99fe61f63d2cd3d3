/**
 * @module
 * The arithmetic of `sliding-window`: when a rejected check may pass.
 */
import { weighted } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import type { Policy } from "../policy.ts";

export interface Refused {
  readonly cost: number;
  /** Units used in this window, and in the previous one. */
  readonly used: number;
  readonly usedBefore: number;
  /** How long this window has lasted. */
  readonly sinceStartMs: number;
}

/** How long until a refused check may pass, if nothing else passes before: in this window or in the next one. */
export function slidingWaitMs(
  { limit, windowMs }: Pick<Policy, "limit" | "windowMs">,
  { cost, used, usedBefore, sinceStartMs }: Refused,
): number {
  const inThisMs = roomAfterMs(usedBefore, limit - cost - used, windowMs);
  if (inThisMs < windowMs) return Math.max(1, inThisMs - sinceStartMs);
  return windowMs - sinceStartMs + roomAfterMs(used, limit - cost, windowMs);
}

/** How long after its start a window counts at most `room` units of the previous one; `windowMs` if not before its end. */
function roomAfterMs(usedBefore: number, room: number, windowMs: number): number {
  if (room < 0) return windowMs;
  const earliestMs = Math.floor(windowMs * (1 - (room + 1) / usedBefore));
  let afterMs = usedBefore <= room ? 0 : Math.max(0, earliestMs);
  // At most twice, because of rounding.
  while (afterMs < windowMs && weighted(usedBefore, afterMs, windowMs) > room) afterMs += 1;
  return afterMs;
}
