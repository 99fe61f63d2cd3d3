/**
 * @module
 * Parses a score from a spreadsheet, in the digits of any script: `4200`, `４２００`, `٤٢٠٠`.
 */

const DIGIT = /\p{Nd}/u;
/** Right-to-left locales put these around a number. */
const DIRECTION_MARKS = /\p{Bidi_Control}/gu;

/** Returns the score, or an error message without a final period. */
export function parseScore(cell: string): number | string {
  const text = cell
    .replace(DIRECTION_MARKS, "")
    .replace(/(?![0-9])\p{Nd}/gu, asciiDigit)
    .replace(/^[−－]/, "-")
    .replace(/^＋/, "+");
  // Allow at most two zero decimals, because three zeros could be a thousands group.
  const digits = /^([+-]?\d+)(?:[.,．٫]00?)?$/.exec(text)?.[1];
  if (digits !== undefined) return Number(digits);
  if (/^[+-]?\d+([.,]\d+)?E[+-]?\d+$/i.test(text)) {
    return `the score ${cell} is in scientific notation, and a spreadsheet may have rounded it. Format its column as a number`;
  }
  const rule = /\d/.test(text) ? "without separators or units" : "written in digits";
  return `score must be a whole number ${rule}, not ${cell}`;
}

/** Unicode encodes decimal digits in runs from 0 to 9. Some of these runs are adjacent. */
function asciiDigit(digit: string): string {
  const code = digit.codePointAt(0) ?? 0;
  let first = code;
  while (DIGIT.test(String.fromCodePoint(first - 1))) first -= 1;
  return `${(code - first) % 10}`;
}
