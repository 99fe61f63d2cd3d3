/**
 * @module
 * The numbers of each single load. Everything else is computed from these, over the repeats of the load.
 */
import type { Load, Run, Session } from "../run-file/schema.ts";
import type { Span } from "./others.ts";
import { quantile } from "./quantile.ts";
import { cpuByRole } from "./resources.ts";

export interface SingleLoad {
  readonly load: Load;
  /** From the start of the load to its planned end, or to the last answer if that came earlier or nothing was planned. */
  readonly span: Span;
  readonly requests: number;
  /** Errors and wrong answers. */
  readonly wrong: number;
  readonly perSecond: number;
  readonly meanMs: number;
  /** Ascending. */
  readonly durationsUs: Float64Array;
}

export interface LoadNumbers extends SingleLoad {
  readonly session: Session;
  /** CPU time that k6 used during the load; `null`: unknown, or the service runs on another machine. */
  readonly generatorMs: number | null;
}

/** The numbers of all loads with at least one request, in the order of the run. */
export const loadNumbers = (run: Run): LoadNumbers[] =>
  run.sessions.flatMap((session) =>
    session.loads
      .filter(({ requests }) => requests.durationUs.length > 0)
      .map((load) => {
        const numbers = singleLoad(load);
        return { session, ...numbers, generatorMs: generatorMs(session, numbers.span) };
      }),
  );

function generatorMs({ resources }: Session, span: Span): number | null {
  const used = resources === null ? null : cpuByRole(resources, span);
  return used?.has("worker") ? used.get("generator") || null : null;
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
  const lengthMs = Math.max(1, Math.min(load.plannedMs ?? Number.POSITIVE_INFINITY, lastEndMs));
  return {
    load,
    span: { fromMs: load.startMs, toMs: load.startMs + lengthMs },
    requests: durationUs.length,
    wrong,
    perSecond: (right / Math.max(1, counted.toMs - counted.fromMs)) * 1_000,
    meanMs: durationsUs.reduce((sum, us) => sum + us, 0) / durationsUs.length / 1_000,
    durationsUs,
  };
}

export const generatorMsPerRequest = ({
  generatorMs: usedMs,
  requests,
}: LoadNumbers): number | null => (usedMs === null ? null : usedMs / requests);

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
export function mergedUs(loads: readonly SingleLoad[]): Float64Array {
  const merged = new Float64Array(loads.reduce((count, { requests }) => count + requests, 0));
  let at = 0;
  for (const { durationsUs } of loads) {
    merged.set(durationsUs, at);
    at += durationsUs.length;
  }
  return merged.sort();
}

export interface Repeated {
  readonly load: Load;
  /** One entry for each repeat; never empty. */
  readonly repeats: readonly LoadNumbers[];
}

/** Puts the repeats of each load together, in the order of the first ones. */
export function repeatsOf(loads: readonly LoadNumbers[]): Repeated[] {
  const groups = new Map<string, LoadNumbers[]>();
  for (const one of loads) {
    const { kind, tier, part, callers } = one.load;
    const name = [one.session.pattern, kind, tier, part ?? callers].join(" ");
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [one]);
    else group.push(one);
  }
  return [...groups.values()].flatMap((repeats) =>
    repeats[0] === undefined ? [] : [{ load: repeats[0].load, repeats }],
  );
}

export const wrongPart = (loads: readonly SingleLoad[]): number =>
  sumOf(loads, ({ wrong }) => wrong) /
  Math.max(
    1,
    sumOf(loads, ({ requests }) => requests),
  );

export const sumOf = <Item>(items: readonly Item[], number: (item: Item) => number): number =>
  items.reduce((sum, item) => sum + number(item), 0);

/** The nearest rank, also if few requests were slower. */
export const quantileMs = (durationsUs: Float64Array, part: number): number =>
  quantile(durationsUs, part) / 1_000;
