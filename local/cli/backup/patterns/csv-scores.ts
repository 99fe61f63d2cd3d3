/** @module Turns the scores of a CSV file into whole numbers. It moves the decimal point in the text, so it never rounds. */
import { trimEnd } from "../../../../shared/kernel/trim.ts";

const DIGIT = /\p{Nd}/u;
/** Right-to-left locales put these around a number. */
const DIRECTION_MARKS = /\p{Bidi_Control}/gu;

interface Decimal {
  readonly whole: string;
  /** The decimal point or comma, or empty. */
  readonly mark: string;
  readonly fraction: string;
}

/**
 * Parses a number in the digits of any script: `4200`, `４２００`, `٤٢٫٥`. Returns its parts, or an error message without a
 * final period.
 */
export function parseDecimal(cell: string): Decimal | string {
  const text = cell
    .replace(DIRECTION_MARKS, "")
    .replace(/(?![0-9])\p{Nd}/gu, asciiDigit)
    .replace(/^[−－]/, "-")
    .replace(/^＋/, "+")
    .replace(/[．٫]/, ".");
  const [, whole, mark = "", fraction = ""] =
    /^(?=.*\d)([+-]?\d*)(?:([.,])(\d+))?$/.exec(text) ?? [];
  if (whole !== undefined) return { whole, mark, fraction };
  if (/^[+-]?\d+([.,]\d+)?E[+-]?\d+$/i.test(text)) {
    return `the score ${cell} is in scientific notation, and a spreadsheet may have rounded it. Format its column as a number`;
  }
  const rule = /\d/.test(text) ? "without separators or units" : "written in digits";
  return `score must be a number ${rule}, not ${cell}`;
}

/** Unicode encodes decimal digits in runs from 0 to 9. Some of these runs are adjacent. */
function asciiDigit(digit: string): string {
  const code = digit.codePointAt(0) ?? 0;
  let first = code;
  while (DIGIT.test(String.fromCodePoint(first - 1))) first -= 1;
  return `${(code - first) % 10}`;
}

const mayBeThousands = ({ whole, fraction }: Decimal) =>
  fraction.length === 3 && /^[+-]?[1-9]\d{0,2}$/.test(whole);

const shift = ({ whole, fraction }: Decimal, places: number) =>
  Number(whole + fraction.padEnd(places, "0").slice(0, places));

/** A file's scores. All of them are added first, because only the others can tell what `1.200` means. */
export class ScoreColumn {
  /** The marks that some score unmistakably uses for decimals. */
  readonly #decimalMarks = new Set<string>();
  #placesMax = 0;
  #largest = 0;
  #ambiguous: string | undefined;

  add(cell: string): void {
    const score = parseDecimal(cell);
    if (typeof score === "string") return;
    if (mayBeThousands(score)) this.#ambiguous ??= cell;
    else if (score.mark !== "") this.#decimalMarks.add(score.mark);
    this.#placesMax = Math.max(this.#placesMax, significantPlaces(score));
    this.#largest = Math.max(this.#largest, Math.abs(Number(`${score.whole}.${score.fraction}`)));
  }

  /** A score that could have a thousands separator, if no other score settles that. */
  get ambiguous(): string | undefined {
    return this.#decimalMarks.size === 0 ? this.#ambiguous : undefined;
  }

  /** The smallest scale that makes all scores whole, or null if it makes some too large. */
  get scaleNeeded(): number | null {
    const scale = 10 ** (this.ambiguous === undefined ? this.#placesMax : 3);
    return scale === 1 || scale * Math.max(1, this.#largest) <= Number.MAX_SAFE_INTEGER
      ? scale
      : null;
  }

  /** Returns the scaled score, null if it needs a larger scale, or an error message without a final period. */
  read(cell: string, scale: number): number | string | null {
    const score = parseDecimal(cell);
    if (typeof score === "string") return score;
    const isAmbiguous = mayBeThousands(score) && !this.#decimalMarks.has(score.mark);
    if (isAmbiguous && this.#decimalMarks.size > 0) {
      return `the score ${cell} has a thousands separator. Remove it`;
    }
    const places = Math.round(Math.log10(scale));
    return (isAmbiguous ? 3 : significantPlaces(score)) > places ? null : shift(score, places) || 0;
  }
}

const significantPlaces = ({ fraction }: Decimal) => trimEnd(fraction, "0").length;
