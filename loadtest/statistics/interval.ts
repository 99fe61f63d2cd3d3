/**
 * @module
 * Numbers with their 95 % intervals. Requests of one repeat share its pauses and its process, so they say little about the next
 * repeat: an interval comes from the deviation between repeats.
 */
import { mergedUs, quantileMs, type SingleLoad, sumOf } from "./load-numbers.ts";
import { isShowable, mean } from "./quantile.ts";

/** A measured number with its 95 % interval. `low <= value <= high`. */
export interface Estimate {
  readonly value: number;
  readonly low: number;
  readonly high: number;
}

/** Student's t for 95 % and 1, 2, 3 … degrees of freedom. */
const STUDENT = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23, 2.2, 2.18, 2.16];
const STUDENT_OF_MORE = 2.12;
const NORMAL = 1.959964;
/** The deviations between repeats on two shared cores. They are assumed for what was measured once. */
const USUAL = { middle: 0.1, tail: 0.5 } as const;

/** The geometric mean of at least one value: repeats differ by a factor. */
export function overRepeats(values: readonly number[], usual: number = USUAL.middle): Estimate {
  if (values.includes(0)) return { value: mean(values), low: 0, high: Math.max(...values) };
  const logs = values.map(Math.log);
  const middle = mean(logs);
  const degrees = logs.length - 1;
  const error = Math.sqrt(sumOf(logs, (log) => (log - middle) ** 2) / degrees / logs.length);
  const half = degrees === 0 ? NORMAL * usual : (STUDENT[degrees - 1] ?? STUDENT_OF_MORE) * error;
  return { value: Math.exp(middle), low: Math.exp(middle - half), high: Math.exp(middle + half) };
}

/** If a repeat has too few slower requests, the value comes from those of all repeats; `null`: they are too few as well. */
export function percentileMs(
  repeats: readonly Pick<SingleLoad, "durationsUs">[],
  part: number,
): Estimate | null {
  const values = repeats.map(({ durationsUs }) => quantileMs(durationsUs, part));
  const each = overRepeats(values, part > 0.9 ? USUAL.tail : USUAL.middle);
  if (repeats.every(({ durationsUs }) => isShowable(durationsUs.length, part))) return each;
  const all = mergedUs(repeats);
  if (!isShowable(all.length, part)) return null;
  const value = quantileMs(all, part);
  return { value, low: Math.min(value, each.low), high: Math.max(value, each.high) };
}

export type Better = "higher" | "lower";

export const isCertainlyBetter = (a: Estimate, b: Estimate, better: Better): boolean =>
  better === "higher" ? a.low > b.high : a.high < b.low;

/**
 * The 95 % interval of a proportion (E. B. Wilson 1927). Unlike the simple formula it is right for 0 of n, too.
 */
export function proportion(hits: number, count: number): Estimate {
  if (count === 0) return { value: 0, low: 0, high: 1 };
  const z = NORMAL;
  const p = hits / count;
  const scale = 1 + z ** 2 / count;
  const centre = (p + z ** 2 / (2 * count)) / scale;
  const half = (z / scale) * Math.sqrt((p * (1 - p)) / count + z ** 2 / (4 * count ** 2));
  return {
    value: p,
    low: Math.max(0, Math.min(p, centre - half)),
    high: Math.min(1, centre + half),
  };
}
