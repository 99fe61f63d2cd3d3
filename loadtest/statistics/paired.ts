/**
 * @module
 * Compares loads that were sent in interleaved slices. The slices of one round ran within a second or two of each other,
 * so a change in the machine's speed affects them alike, and cancels out of their ratio.
 */
import type { PatternId } from "../../shared/patterns.ts";
import type { Load, Session } from "../run-file/schema.ts";
import { assumedEstimate, type Estimate, estimateFromLog, studentT95 } from "./interval.ts";
import { computeLoadStats, sumBy } from "./load-numbers.ts";
import { mean } from "./quantile.ts";

/** The mean response time of `pattern` divided by that of `other`. */
export interface MeanRatio {
  readonly pattern: PatternId;
  readonly other: PatternId;
  readonly ratio: Estimate;
}

interface Slice {
  readonly requests: number;
  readonly totalUs: number;
  /** The reference's mean response time in the same round, or 0 if it sent nothing. */
  readonly referenceUs: number;
}

/** Allows for the difference between two Worker processes of the same code, which a single repeat cannot show. */
export const SINGLE_REPEAT_HALF_WIDTH = 0.15;
/** A shorter series still includes much of the JIT compiler's warm-up. */
const SLOWDOWN_REQUESTS_MIN = 10_000;
/** The fraction of a series that counts as its start, and as its end. */
const END_SHARE = 0.2;
/** Neighboring rounds share garbage collections and compactions, so each end is judged by this many batches of them. */
const BATCHES = 10;
/**
 * A busy machine does not slow down every workload by the same factor, so this share of the reference's own change
 * widens the interval of a slowdown.
 */
const DRIFT_ERROR_SHARE = 0.5;

/** Returns one slice for each round. If the load was cut to a lighter tier, its slices end with its requests. */
function slicesOf({ slices, requests: { durationUs } }: Load): Slice[] {
  let sent = 0;
  return (slices?.requests ?? []).flatMap((count, round) => {
    const own = durationUs.slice(sent, sent + count);
    sent += count;
    const referenceUs = slices?.referenceUs?.[round] ?? 0;
    return own.length === 0
      ? []
      : { requests: own.length, totalUs: sumBy(own, (us) => us), referenceUs };
  });
}

const meanUs = (slices: readonly Slice[]): number =>
  sumBy(slices, ({ totalUs }) => totalUs) / sumBy(slices, ({ requests }) => requests);

function variance(values: readonly number[]): number {
  const middle = mean(values);
  return sumBy(values, (value) => (value - middle) ** 2) / (values.length - 1);
}

/** Returns the reference's mean response time while the loads were sent, or `null` if there was no reference. */
export function referenceMeanUs(loads: readonly Load[]): number | null {
  const slices = loads.flatMap(slicesOf).filter(({ referenceUs }) => referenceUs > 0);
  return slices.length === 0 ? null : meanUs(slices.map(asReference));
}

const asReference = (slice: Slice): Slice => ({
  ...slice,
  totalUs: slice.requests * slice.referenceUs,
});

/**
 * Returns the ratio of every pair of patterns that took turns in `tier`.
 *
 * The interval is the wider of two. The rounds show the noise within a Worker process. The repeats show how much one
 * process differs from the next, which is estimated from all pairs together, because each has only a few repeats.
 */
export function computeMeanRatios(sessions: readonly Session[], tier: Load["tier"]): MeanRatio[] {
  const series = sessions.flatMap(({ pattern, loads, failures }) =>
    loads
      .filter((load) => load.tier === tier && load.slices !== undefined && failures.length === 0)
      .map((load) => ({ pattern, group: load.slices?.group, slices: slicesOf(load) })),
  );
  const ids = [...new Set(series.map(({ pattern }) => pattern))];
  const pairs = ids.flatMap((pattern, at) =>
    ids.slice(at + 1).flatMap((other) => {
      const repeats = series.flatMap((a) => {
        const b = series.find((one) => one.pattern === other && one.group === a.group);
        return a.pattern === pattern && b !== undefined ? [[a.slices, b.slices] as const] : [];
      });
      const compared = comparePair(repeats);
      return compared === null ? [] : { pattern, other, ...compared };
    }),
  );
  const repeated = pairs.filter(({ logs }) => logs.length > 1);
  const processVariance = sumBy(repeated, ({ logs }) => variance(logs) / repeated.length);
  return pairs.map(({ pattern, other, logs, halfWidth }) => {
    const degrees = (ids.length - 1) * (logs.length - 1);
    if (degrees === 0) return { pattern, other, ratio: singleRepeatRatio(mean(logs), halfWidth) };
    const betweenRepeats = studentT95(degrees) * Math.sqrt(processVariance / logs.length);
    const ratio = estimateFromLog(mean(logs), Math.max(halfWidth, betweenRepeats));
    return { pattern, other, ratio };
  });
}

/** Returns the ratio of the time per correct response, which is the inverse of the rate, for each pair that took turns at its peak. */
export function computePeakRatios(sessions: readonly Session[]): MeanRatio[] {
  const series = sessions.flatMap(({ pattern, loads, failures }) => {
    const slices = loads
      .filter(({ kind }) => kind === "peak")
      .map((load) => (load.requests.outcome.length === 0 ? 0 : computeLoadStats(load).perSecond))
      .map((requests): Slice => ({ requests, totalUs: 1_000_000, referenceUs: 0 }));
    return failures.length === 0 && slices.some(({ requests }) => requests > 0)
      ? { pattern, slices }
      : [];
  });
  return series.flatMap((one, at) =>
    series.slice(at + 1).flatMap((other) => {
      const compared = comparePair([[one.slices, other.slices]]);
      if (compared === null) return [];
      const ratio = singleRepeatRatio(mean(compared.logs), compared.halfWidth);
      return { pattern: one.pattern, other: other.pattern, ratio };
    }),
  );
}

const singleRepeatRatio = (log: number, halfWidth: number): Estimate =>
  assumedEstimate(log, Math.max(halfWidth, SINGLE_REPEAT_HALF_WIDTH));

/** Returns the logarithm of the ratio in each repeat, and the half-width of their mean's interval from the rounds. */
function comparePair(repeats: readonly (readonly [readonly Slice[], readonly Slice[]])[]) {
  const compared = repeats.flatMap(([a, b]) => {
    const rounds = Math.min(a.length, b.length);
    if (rounds < 2) return [];
    const [ours, theirs] = [a.slice(0, rounds), b.slice(0, rounds)];
    const otherShares = residualShares(theirs);
    const errors = residualShares(ours).map((share, round) => share - (otherShares[round] ?? 0));
    const log = Math.log(meanUs(ours) / meanUs(theirs));
    return { log, logVariance: variance(errors) * rounds, degrees: rounds - 1 };
  });
  if (compared.length === 0) return null;
  const error = Math.sqrt(sumBy(compared, ({ logVariance }) => logVariance)) / compared.length;
  const halfWidth = studentT95(sumBy(compared, ({ degrees }) => degrees)) * error;
  return { logs: compared.map(({ log }) => log), halfWidth };
}

/** How much each slice adds to the relative error of the mean (the delta method for a ratio of sums). */
function residualShares(slices: readonly Slice[]): number[] {
  const [middleUs, allUs] = [meanUs(slices), sumBy(slices, ({ totalUs }) => totalUs)];
  return slices.map(({ requests, totalUs }) => (totalUs - requests * middleUs) / allUs);
}

/**
 * Returns how many times as long a request takes at the end of a series as at its start, relative to the reference.
 * Returns `null` if the series is too short or has no reference.
 *
 * @param repeats the repeats of one series
 */
export function computeSlowdown(repeats: readonly Load[]): Estimate | null {
  const ends = repeats.flatMap((load) => {
    const slices = slicesOf(load).filter(({ referenceUs }) => referenceUs > 0);
    const rounds = Math.floor(slices.length * END_SHARE);
    if (load.requests.durationUs.length < SLOWDOWN_REQUESTS_MIN || rounds < BATCHES) return [];
    const [first, last] = [slices.slice(0, rounds), slices.slice(-rounds)];
    const drift = Math.log(meanUs(last.map(asReference)) / meanUs(first.map(asReference)));
    return { start: batchLogs(first), end: batchLogs(last), drift };
  });
  if (ends.length === 0) return null;
  const log = mean(ends.map(({ start, end }) => mean(end) - mean(start)));
  const logVariance = sumBy(ends, ({ start, end }) => (variance(start) + variance(end)) / BATCHES);
  const halfWidth = (studentT95(BATCHES - 1) * Math.sqrt(logVariance)) / ends.length;
  const driftError = DRIFT_ERROR_SHARE * mean(ends.map(({ drift }) => drift));
  return assumedEstimate(log, Math.hypot(halfWidth, driftError));
}

/** Splits the slices into batches, and returns the logarithm of each one's time relative to the reference. */
const batchLogs = (slices: readonly Slice[]): number[] =>
  Array.from({ length: BATCHES }, (_, batch) => {
    const edge = (at: number) => Math.round((at * slices.length) / BATCHES);
    const own = slices.slice(edge(batch), edge(batch + 1));
    return Math.log(meanUs(own) / meanUs(own.map(asReference)));
  });
