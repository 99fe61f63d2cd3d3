/**
 * Rounds a computed cost or duration up to an integer, ignoring floating-point noise. For example, `1.1 * 1000` is
 * 1100.0000000000002, which rounds to 1100.
 */
export function roundUp(value: number): number {
  // Adding 0 turns -0 into 0.
  return Number.isInteger(value) ? value : Math.ceil(Number(value.toPrecision(15))) + 0;
}
