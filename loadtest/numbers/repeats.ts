/**
 * @module
 * Numbers with intervals, from the repeats of a load.
 *
 * Requests of one repeat share its pauses and its process, so they say little about the next repeat. Only the deviation between
 * repeats does. Three repeats tell their own deviation badly. So it is never taken as less than that of the other patterns.
 *
 * All deviations are those of logarithms: a repeat differs by a factor.
 */
import type { LoadKind } from "../run-file/schema.ts";
import { deviation, type Estimate } from "./interval.ts";
import { type LoadNumbers, mergedUs, quantileMs, type Repeated } from "./load-numbers.ts";
import { isShowable, mean, median } from "./quantile.ts";
import { distanceFor } from "./student.ts";

/** From so many repeats on, a load tells its own deviation. */
const REPEATS_ENOUGH = 6;
/** A load whose repeats differ by so many times the usual deviation does so hardly by chance: it tells its own. */
const RESTLESS_FROM = 2.5;
/** Of a deviation that is assumed, or was learned from many repeats. */
const WELL_KNOWN_DEGREES = 100;
const CHANCE = 0.05;
/** By chance, few repeats differ by so many times the usual deviation in a tenth of the cases. */
const RESTLESS_MACHINE_FROM = 1.4;

/** A number of a single load, such as its mean response time. */
export interface Metric {
  readonly name: string;
  readonly of: (load: LoadNumbers) => number;
  /** Set for percentiles, which need enough slower requests. */
  readonly part?: number;
  /** The deviation between repeats on two shared cores. It is assumed where nothing was measured twice. */
  readonly assumed: number;
  /** How much many repeats of the same code differed. Helps where a few repeats tell their own deviation badly. */
  readonly usual?: Spread;
  /** By how much the mean of a run is more uncertain than that of independent repeats. Default: 1. */
  readonly alike?: number;
  /** Standard deviation of the difference between two runs of the same code, beyond what their repeats show. Default: 0. */
  readonly betweenRuns?: number;
}

export const PER_SECOND: Metric = {
  name: "perSecond",
  of: ({ perSecond }) => perSecond,
  assumed: 0.1,
};
export const MEAN: Metric = { name: "mean", of: ({ meanMs }) => meanMs, assumed: 0.1 };
export const percentile = (part: number): Metric => ({
  name: `p${part}`,
  of: ({ durationsUs }) => quantileMs(durationsUs, part),
  part,
  assumed: part > 0.9 ? 0.5 : 0.1,
});

export interface Spread {
  /** Standard deviation between repeats. */
  readonly deviation: number;
  /** Degrees of freedom: how well the deviation is known. */
  readonly degrees: number;
}

/** A number over all repeats, with the standard error of its logarithm. */
export interface Measured {
  readonly value: number;
  readonly error: number;
  readonly degrees: number;
}

export interface Repeats {
  /** `null`: too few requests for this percentile. */
  readonly measure: (repeats: readonly LoadNumbers[], metric: Metric) => Measured | null;
  readonly estimate: (repeats: readonly LoadNumbers[], metric: Metric) => Estimate | null;
}

/** Learns from all loads of a run, or of two runs that are compared, how much repeats differ. */
export function learnRepeats(groups: readonly Repeated[]): Repeats {
  const spreads = new Map<string, Spread | null>();
  const pooledOf = (kind: LoadKind, metric: Metric): Spread | null => {
    const name = `${kind} ${metric.name}`;
    let spread = spreads.get(name);
    if (spread === undefined) {
      spread = pooled(
        groups.filter(({ load }) => load.kind === kind),
        metric,
      );
      spreads.set(name, spread);
    }
    return spread;
  };
  const spreadOf = (repeats: readonly LoadNumbers[], metric: Metric): Spread => {
    const own = ownSpread(repeats, metric);
    if (own !== null && repeats.length >= REPEATS_ENOUGH) return own;
    const [{ load, session } = {}] = repeats;
    const assumed = { deviation: metric.assumed, degrees: WELL_KNOWN_DEGREES };
    if (load === undefined) return assumed;
    const same = groups.filter(
      (group) =>
        group.load.kind === load.kind && group.repeats[0]?.session.pattern === session?.pattern,
    );
    const ofPattern = own ?? pooled(same, metric);
    const ofAll = pooledOf(load.kind, metric);
    if (ofAll === null || ofPattern === null) return ofAll ?? assumed;
    if (ofPattern.deviation > RESTLESS_FROM * ofAll.deviation) return ofPattern;
    return { ...ofAll, deviation: Math.max(ofAll.deviation, ofPattern.deviation) };
  };
  const measure = (repeats: readonly LoadNumbers[], metric: Metric): Measured | null => {
    const value = overRepeats(repeats, metric);
    if (value === null) return null;
    const { deviation: spread, degrees } = moderated(spreadOf(repeats, metric), metric.usual);
    return { value, error: ((metric.alike ?? 1) * spread) / Math.sqrt(repeats.length), degrees };
  };
  return {
    measure,
    estimate(repeats, metric) {
      const measured = measure(repeats, metric);
      return measured && intervalOf(measured);
    },
  };
}

/** The standard error of the difference of two logarithms, and how well it is known (B. L. Welch 1947). */
export function errorOfDifference(
  one: Measured,
  other: Measured,
  { betweenRuns = 0 }: Metric,
): Pick<Measured, "error" | "degrees"> {
  const error = Math.hypot(one.error, other.error, betweenRuns);
  const doubt = one.error ** 4 / one.degrees + other.error ** 4 / other.degrees;
  const degrees = doubt === 0 ? WELL_KNOWN_DEGREES : Math.floor(error ** 4 / doubt);
  return { error, degrees: Math.min(WELL_KNOWN_DEGREES, degrees) };
}

export function intervalOf({ value, error, degrees }: Measured): Estimate {
  const factor = Math.exp(error * distanceFor(CHANCE, degrees));
  return { value, low: value / factor, high: value * factor };
}

/**
 * The measured deviation together with the usual one (G. K. Smyth 2004, "Linear models and empirical Bayes methods"). Repeats
 * that differ by much more than usual tell that their machine is another one.
 */
function moderated(measured: Spread, usual: Spread | undefined): Spread {
  if (usual === undefined || measured.deviation > RESTLESS_MACHINE_FROM * usual.deviation) {
    return measured;
  }
  const degrees = measured.degrees + usual.degrees;
  const squares = (one: Spread) => one.degrees * one.deviation ** 2;
  return { deviation: Math.sqrt((squares(measured) + squares(usual)) / degrees), degrees };
}

/** The geometric mean of the repeats. A percentile that no single repeat can tell comes from the requests of all of them. */
function overRepeats(repeats: readonly LoadNumbers[], { of, part }: Metric): number | null {
  if (repeats.length === 0) return null;
  if (part !== undefined && !repeats.every(({ requests }) => isShowable(requests, part))) {
    const all = mergedUs(repeats);
    return isShowable(all.length, part) ? quantileMs(all, part) : null;
  }
  const values = repeats.map(of);
  return values.includes(0) ? mean(values) : Math.exp(mean(values.map(Math.log)));
}

function ownSpread(repeats: readonly LoadNumbers[], { of }: Metric): Spread | null {
  const logs = repeats.map((one) => Math.log(of(one))).filter(Number.isFinite);
  return logs.length < 2 ? null : { deviation: deviation(logs), degrees: logs.length - 1 };
}

/**
 * The deviation of a typical load: the median, so that one restless pattern does not widen the intervals of all. A median of few
 * squares is lower than their mean (E. B. Wilson and M. M. Hilferty 1931).
 */
function pooled(groups: readonly Repeated[], metric: Metric): Spread | null {
  const known = groups.flatMap(({ repeats }) => {
    const spread = ownSpread(repeats, metric);
    return spread === null ? [] : [{ spread, sessions: repeats.map(({ session }) => session) }];
  });
  if (known.length === 0) return null;
  const squares = known.map(
    ({ spread }) => spread.deviation ** 2 / (1 - 2 / (9 * spread.degrees)) ** 3,
  );
  // All loads of a session are fast or slow together, so they count once.
  const sessions = new Set(known.flatMap((one) => one.sessions));
  const first = new Set(known.map((one) => one.sessions[0]));
  return {
    deviation: Math.sqrt(median(squares)),
    degrees: Math.max(1, sessions.size - first.size),
  };
}
