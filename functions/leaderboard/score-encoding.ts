/**
 * @module
 * Which scores are allowed, and how they are stored.
 *
 * Redis keeps scores as doubles, which hold every integer of this range exactly and no more (redis.io,
 * "Sorted sets"). The best entry of a board has the lowest stored score: with `order: "desc"` that is the negated score.
 * So ascending order is best first on every board, and equal scores are in ascending order of their elements.
 */
export type Order = "desc" | "asc";

/** The largest score, also after an increment. The smallest is its negative. */
export const SCORE_MAX = Number.MAX_SAFE_INTEGER;

export function isScore(value: number): boolean {
  return Number.isSafeInteger(value);
}

/** Converts a score to the stored score, and back. Never returns -0, which Redis would print as `-0`. */
export function mirrored(score: number, order: Order): number {
  return order === "desc" ? 0 - score : score + 0;
}
