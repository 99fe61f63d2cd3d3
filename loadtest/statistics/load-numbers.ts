/**
 * @module
 * Statistics of a single load. All other results are aggregated from these, across the repeats of the load.
 */
import { TIERS } from "../protocol/tiers.ts";
import type { Load, Requests, Session } from "../run-file/schema.ts";
import { quantile } from "./quantile.ts";

/** A time interval on the clock of the resource samples. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface LoadStats {
  readonly load: Load;
  readonly span: Span;
  readonly requests: number;
  /** Number of errors and wrong responses. */
  readonly wrong: number;
  readonly perSecond: number;
  readonly meanMs: number;
  /** Fraction of the time that the callers spent between a response and the next request. */
  readonly idleShare: number;
  /** Request durations in ascending order. */
  readonly durationsUs: Float64Array;
}

export interface SessionLoadStats extends LoadStats {
  readonly session: Session;
}

/** One load and its repeats. `repeats` is never empty. */
export interface RepeatedLoad {
  readonly load: Load;
  readonly repeats: readonly SessionLoadStats[];
}

/** Groups one pattern's loads with their repeats, in order of first occurrence. Loads without requests are skipped. */
export function groupRepeats(sessions: readonly Session[]): RepeatedLoad[] {
  const all = sessions.flatMap((session) =>
    session.loads
      .flatMap(withFirstTiers)
      .filter(({ requests }) => requests.durationUs.length > 0)
      .map((load) => ({ session, ...computeLoadStats(load) })),
  );
  const loadKey = ({ kind, tier, part, callers }: Load) => `${kind} ${tier} ${part ?? callers}`;
  const kinds = new Map(all.map(({ load }) => [loadKey(load), load]));
  return [...kinds].map(([name, load]) => ({
    load,
    repeats: all.filter((one) => loadKey(one.load) === name),
  }));
}

/** Returns a load for each lighter tier that is a prefix of `load`, followed by `load` itself. */
function withFirstTiers(load: Load): Load[] {
  const { endStepMs, durationUs, outcome, outcomes } = load.requests;
  const first = TIERS.filter(({ id }) => load.firstTiers?.includes(id)).map(({ id, requests }) => {
    const cut = (column: readonly number[]) => column.slice(0, requests);
    const columns = {
      endStepMs: cut(endStepMs),
      durationUs: cut(durationUs),
      outcome: cut(outcome),
    };
    return { ...load, tier: id, requests: { ...columns, outcomes } };
  });
  return [...first, load];
}

/** Computes the statistics of one load, which must have at least one request. */
export function computeLoadStats(load: Load): LoadStats {
  const { endStepMs, durationUs, outcome, outcomes } = load.requests;
  const durationsUs = Float64Array.from(durationUs).sort();
  const lastEndMs = sumBy(endStepMs, (stepMs) => stepMs);
  const throughputWindow = getThroughputWindow(load, lastEndMs, quantileMs(durationsUs, 0.5));
  let endMs = 0;
  let wrong = 0;
  let correct = 0;
  for (const [index, stepMs] of endStepMs.entries()) {
    endMs += stepMs;
    if (outcomes[outcome[index] ?? -1]?.error !== null) wrong += 1;
    else if (endMs > throughputWindow.fromMs && endMs <= throughputWindow.toMs) correct += 1;
  }
  const busyMs = sumBy(durationUs, (us) => us) / 1_000;
  return {
    load,
    span: loadSpan(load),
    requests: durationUs.length,
    wrong,
    perSecond: (correct / Math.max(1, throughputWindow.toMs - throughputWindow.fromMs)) * 1_000,
    meanMs: busyMs / durationUs.length,
    idleShare: 1 - busyMs / (load.callers * Math.max(1, lastEndMs)),
    durationsUs,
  };
}

/** Returns the interval from the start of the load to its last response. */
export const loadSpan = ({ startMs, requests }: Load): Span => ({
  fromMs: startMs,
  toMs: startMs + sumBy(requests.endStepMs, (stepMs) => stepMs),
});

/**
 * Returns the window in which responses count towards throughput. It skips the ramp-up before the first responses
 * arrive, and the end after the planned time, when requests face less contention.
 */
function getThroughputWindow({ kind, plannedMs }: Load, lastEndMs: number, medianMs: number): Span {
  if (plannedMs === null) return { fromMs: 0, toMs: lastEndMs };
  if (kind === "steady") return { fromMs: medianMs, toMs: plannedMs + medianMs };
  const toMs = Math.min(plannedMs, lastEndMs);
  return { fromMs: Math.min(medianMs, toMs / 2), toMs };
}

/** Merges the durations of several loads, in microseconds and ascending order. */
export function mergeDurationsUs(loads: readonly Pick<LoadStats, "durationsUs">[]): Float64Array {
  const merged = new Float64Array(sumBy(loads, ({ durationsUs }) => durationsUs.length));
  let at = 0;
  for (const { durationsUs } of loads) {
    merged.set(durationsUs, at);
    at += durationsUs.length;
  }
  return merged.sort();
}

export function countOutcomes(
  { requests: { outcome, outcomes } }: Load,
  isCounted: (outcome: Requests["outcomes"][number]) => boolean,
): number {
  const counted = outcomes.map(isCounted);
  return outcome.filter((index) => counted[index]).length;
}

export const overallErrorRate = (loads: readonly LoadStats[]): number =>
  sumBy(loads, ({ wrong }) => wrong) / sumBy(loads, ({ requests }) => requests);

/** Whether the session took turns with others. */
export const isInterleaved = ({ loads }: Pick<Session, "loads">): boolean =>
  loads.some(({ slices }) => slices !== undefined);

export const sumBy = <Item>(items: readonly Item[], getValue: (item: Item) => number): number =>
  items.reduce((sum, item) => sum + getValue(item), 0);

/** Returns the nearest-rank quantile, even if few requests were slower. */
export const quantileMs = (durationsUs: Float64Array, part: number): number =>
  quantile(durationsUs, part) / 1_000;
