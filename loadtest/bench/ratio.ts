/**
 * @module
 * Computes a ratio with its interval from pairs of measurements, and the verdict on it.
 */

import { type Estimate, percentileInterval } from "../numbers/interval.ts";
import { randomStream } from "../protocol/random.ts";

/** The least throughput that a pattern must have, relative to its baseline. */
export const RATIO_MIN = 0.85;

const RESAMPLES = 2_000;

export interface Pair {
  /** Requests per second. */
  readonly pattern: number;
  readonly baseline: number;
}

/** Returns the geometric mean of the ratios of all pairs. The interval comes from resampling whole pairs. */
export function pairedRatio(pairs: readonly Pair[], seed = 1): Estimate {
  const random = randomStream(seed);
  const logs = pairs.map(({ pattern, baseline }) => Math.log(pattern / baseline));
  const meanOf = (draw: (place: number) => number) => {
    let sum = 0;
    for (let place = 0; place < logs.length; place += 1) sum += draw(place);
    return Math.exp(sum / logs.length);
  };
  const resampled = Array.from({ length: RESAMPLES }, () =>
    meanOf(() => logs[Math.floor(random() * logs.length)] ?? 0),
  );
  return percentileInterval(
    meanOf((place) => logs[place] ?? 0),
    resampled,
  );
}

/**
 * - `meets`: the lower end of the interval is at least `ratioMin`;
 * - `misses`: the upper end is below `ratioMin`;
 * - `unclear`: `ratioMin` is inside the interval. More pairs or a quieter machine give a clear result.
 */
export type Judgement = "meets" | "misses" | "unclear";

export function judgeRatio({ low, high }: Estimate, ratioMin = RATIO_MIN): Judgement {
  if (low >= ratioMin) return "meets";
  return high < ratioMin ? "misses" : "unclear";
}

/** The order of the two sides in pair `place`: ABBA, so that a gradual change of the machine affects both sides equally. */
export const isPatternFirst = (place: number): boolean => place % 4 === 0 || place % 4 === 3;
