/**
 * @module
 * Formats numbers identically on every machine, so that a regenerated report has the same bytes.
 */
import type { Run } from "../run-file/schema.ts";

const integerFormat = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const decimalFormat = new Intl.NumberFormat("en-US", { maximumFractionDigits: 3 });
const twoDigitFormat = new Intl.NumberFormat("en-US", {
  minimumSignificantDigits: 2,
  maximumSignificantDigits: 2,
});

/** `0.85`, `9.0`, `17`, `1,700` */
export const twoDigits = (value: number): string => twoDigitFormat.format(value);

export const formatInteger = (value: number): string => integerFormat.format(value);

/** Three significant digits at most. */
export function compact(value: number): string {
  const size = Math.abs(value);
  if (size === 0) return "0";
  if (size >= 100) return formatInteger(value);
  if (size >= 10) return toTrimmedFixed(value, 1);
  if (size >= 0.1) return toTrimmedFixed(value, 2);
  return toTrimmedFixed(value, 3);
}

/** Formats milliseconds with at least two digits: `0.42`, `4.1`, `41`. */
export const ms = (value: number): string =>
  value < 1 ? value.toFixed(2) : value < 10 ? value.toFixed(1) : formatInteger(value);

const toTrimmedFixed = (value: number, digits: number): string =>
  value.toFixed(digits).replace(/\.?0+$/, "");

export const percent = (fraction: number, digits = 0): string =>
  `${(fraction * 100).toFixed(digits)}%`;

/** `1 caller`, `16 callers` */
export const callersText = (count: number): string =>
  `${formatInteger(count)} ${count === 1 ? "caller" : "callers"}`;

/** Formats the limit as precisely as the user gave it: `P99 under 50 ms`, `P50 under 2.5 ms`. */
export const limitText = ({ quantile, ms }: Run["limit"]): string =>
  `P${compact(quantile * 100)} under ${decimalFormat.format(ms)} ms`;

/** `k6 1.8.1`, `the built-in generator` */
export const generatorText = (run: Run): string =>
  run.generator === "k6"
    ? `k6 ${run.fingerprint.versions["k6"] ?? ""}`.trim()
    : "the built-in generator";

export const rateText = (perSecond: number): string => `${formatInteger(perSecond)}/s`;

export const roughRateText = (perSecond: number): string => `${twoDigits(perSecond)}/s`;

/** `0.84 ms`, `3.1 ms`, `460 ms`, `4.2 s` */
export const timeText = (value: number): string =>
  value < 999.5 ? `${ms(value)} ms` : `${ms(value / 1_000)} s`;

/** The same with two significant digits, so that 656 becomes `660 ms`. */
export const roughTimeText = (value: number): string => timeText(Number(value.toPrecision(2)));

/** Shows one decimal below 1%, and never rounds a nonzero value to 0. */
export const percentText = (fraction: number): string =>
  fraction > 0 && fraction < 0.01 ? percent(Math.max(0.001, fraction), 1) : percent(fraction);

/** `P99` for 0.99. */
export const quantileText = (quantile: number): string => `P${Math.round(quantile * 100)}`;
