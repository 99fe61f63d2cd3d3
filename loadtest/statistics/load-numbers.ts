/**
 * @module
 * The numbers of each single load. Everything else is computed from these, over the repeats of the load.
 */
import { TIERS } from "../protocol/tiers.ts";
import type { Load, Session } from "../run-file/schema.ts";
import { quantile } from "./quantile.ts";

/** On the clock of the samples. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface SingleLoad {
  readonly load: Load;
  readonly span: Span;
  readonly requests: number;
  /** Errors and wrong answers. */
  readonly wrong: number;
  readonly perSecond: number;
  readonly meanMs: number;
  /** The part of their time that the callers spent between an answer and the next request. */
  readonly idlePart: number;
  /** Ascending. */
  readonly durationsUs: Float64Array;
}

export interface LoadNumbers extends SingleLoad {
  readonly session: Session;
}

/** The repeats of one load; never empty. */
export interface Repeated {
  readonly load: Load;
  readonly repeats: readonly LoadNumbers[];
}

/** The loads of one pattern that have a request, each with its repeats, in the order of the first ones. */
export function repeatsOf(sessions: readonly Session[]): Repeated[] {
  const all = sessions.flatMap((session) =>
    session.loads
      .flatMap(withFirstTiers)
      .filter(({ requests }) => requests.durationUs.length > 0)
      .map((load) => ({ session, ...singleLoad(load) })),
  );
  const nameOf = ({ kind, tier, part, callers }: Load) => `${kind} ${tier} ${part ?? callers}`;
  const kinds = new Map(all.map(({ load }) => [nameOf(load), load]));
  return [...kinds].map(([name, load]) => ({
    load,
    repeats: all.filter((one) => nameOf(one.load) === name),
  }));
}

/** The lighter tiers that are the first requests of a load, and the load itself. */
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

/** Requires at least one request. */
export function singleLoad(load: Load): SingleLoad {
  const { endStepMs, durationUs, outcome, outcomes } = load.requests;
  const durationsUs = Float64Array.from(durationUs).sort();
  const lastEndMs = sumOf(endStepMs, (stepMs) => stepMs);
  const counted = countedSpan(load, lastEndMs, quantileMs(durationsUs, 0.5));
  let endMs = 0;
  let wrong = 0;
  let right = 0;
  for (const [place, stepMs] of endStepMs.entries()) {
    endMs += stepMs;
    if (outcomes[outcome[place] ?? -1]?.error !== null) wrong += 1;
    else if (endMs > counted.fromMs && endMs <= counted.toMs) right += 1;
  }
  const busyMs = sumOf(durationUs, (us) => us) / 1_000;
  return {
    load,
    span: spanOf(load),
    requests: durationUs.length,
    wrong,
    perSecond: (right / Math.max(1, counted.toMs - counted.fromMs)) * 1_000,
    meanMs: busyMs / durationUs.length,
    idlePart: 1 - busyMs / (load.callers * Math.max(1, lastEndMs)),
    durationsUs,
  };
}

/** From the start of the load to its last answer. */
export const spanOf = ({ startMs, requests }: Load): Span => ({
  fromMs: startMs,
  toMs: startMs + sumOf(requests.endStepMs, (stepMs) => stepMs),
});

/**
 * The answers in this time give the rate. The first ones come after a response time, and those after the planned time had less
 * competition.
 */
function countedSpan({ kind, plannedMs }: Load, lastEndMs: number, medianMs: number): Span {
  if (plannedMs === null) return { fromMs: 0, toMs: lastEndMs };
  if (kind === "steady") return { fromMs: medianMs, toMs: plannedMs + medianMs };
  const toMs = Math.min(plannedMs, lastEndMs);
  return { fromMs: Math.min(medianMs, toMs / 2), toMs };
}

/** All durations of some loads, ascending, in microseconds. */
export function mergedUs(loads: readonly Pick<SingleLoad, "durationsUs">[]): Float64Array {
  const merged = new Float64Array(sumOf(loads, ({ durationsUs }) => durationsUs.length));
  let at = 0;
  for (const { durationsUs } of loads) {
    merged.set(durationsUs, at);
    at += durationsUs.length;
  }
  return merged.sort();
}

export const wrongPart = (loads: readonly SingleLoad[]): number =>
  sumOf(loads, ({ wrong }) => wrong) / sumOf(loads, ({ requests }) => requests);

export const sumOf = <Item>(items: readonly Item[], number: (item: Item) => number): number =>
  items.reduce((sum, item) => sum + number(item), 0);

/** The nearest rank, also if few requests were slower. */
export const quantileMs = (durationsUs: Float64Array, part: number): number =>
  quantile(durationsUs, part) / 1_000;
