/**
 * @module
 * Detects a row of totals by its number alone, because its label can be in any language.
 */

export interface Totals {
  /** Adds the next row. True if its score is the sum of two or more rows above it. */
  add(score: number): boolean;
}

export function createTotals(): Totals {
  /** The running sum before each earlier row that could start a subtotal of two or more rows. */
  const starts = new Set<bigint>();
  let rows = 0;
  let sum = 0n;
  let previousSum = 0n;
  /** A grand total leaves the subtotals out. */
  let sumWithoutTotals = 0n;
  return {
    add(number) {
      // The score is out of range, and the import rejects it later.
      if (!Number.isSafeInteger(number)) return false;
      const score = BigInt(number);
      // A zero is never treated as a subtotal, because many boards end with several zeros.
      const isSubtotal = score !== 0n && starts.has(sum - score);
      const isTotal = rows >= 2 && (score === sum || score === sumWithoutTotals || isSubtotal);
      if (rows >= 1) starts.add(previousSum);
      rows += 1;
      previousSum = sum;
      sum += score;
      if (!isTotal) sumWithoutTotals += score;
      return isTotal;
    },
  };
}
