/**
 * @module
 * The range of valid scores, and their stored form.
 *
 * Redis stores scores as doubles, which represent exactly the integers in this range (redis.io, "Sorted sets"). The
 * best entry always has the lowest stored score, so scores are negated for `order: "desc"`. Ascending order is
 * therefore best first on every board, and ties are in ascending order of their elements.
 */
export type Order = "desc" | "asc";

/** The largest score, including the result of an increment. The smallest is `-SCORE_MAX`. */
export const SCORE_MAX = Number.MAX_SAFE_INTEGER;

export function isScore(value: number): boolean {
  return Number.isSafeInteger(value);
}

/** Converts a score to the stored score, and back. Never returns -0, which Redis would print as `-0`. */
export function flipForOrder(score: number, order: Order): number {
  return order === "desc" ? 0 - score : score + 0;
}
