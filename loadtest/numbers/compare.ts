/**
 * @module
 * Compares two runs: for each pattern its response time with one caller, its capacity, and its tail at work.
 *
 * A difference is named only if three conditions hold:
 *
 * 1. Chance alone, as the repeats of both runs show it, causes such a difference in fewer than one of fifty comparisons of whole
 *    runs. For response time and capacity it is enough if both together show it.
 * 2. It is larger than what two runs of the same code differ by, because a machine is faster in one hour than in another.
 * 3. Both runs can be trusted. When other programs use the CPU, their work looks like a slow or a fast pattern.
 *
 * The two runs were made one after the other, not interleaved. What the machine itself got faster or slower is taken out
 * (`machine-speed.ts`). For differences of a few percent use the bench.
 */
import type { PatternId } from "../../shared/patterns.ts";
import type { Run } from "../run-file/schema.ts";
import { WRONG_MAX } from "./capacity.ts";
import { caveatsOf, isDoubtful } from "./caveats.ts";
import { type Both, type ComparedLoads, comparedLoads, typicalMs } from "./compared-loads.ts";
import type { Estimate } from "./interval.ts";
import { loadNumbers, quantileMs, type Repeated, repeatsOf, wrongPart } from "./load-numbers.ts";
import { converted, slownessOf } from "./machine-speed.ts";
import { mean } from "./quantile.ts";
import { errorOfDifference, intervalOf, learnRepeats, type Metric, PER_SECOND } from "./repeats.ts";
import { chanceOf } from "./student.ts";

/** By how much two runs of the same code differ. */
export const RUNS_DIFFER_BY = { response: 0.1, capacity: 0.1, tail: 0.6 } as const;
/** Chance may name a difference in this part of the comparisons of two runs of the same code. */
const CHANCE_MAX = 0.02;

/** `response`: mean response time with one caller, without the slowest 2 %. `tail`: P99 at 70 % of the capacity. */
export type ComparedMetric = keyof typeof RUNS_DIFFER_BY;
export type Difference = "better" | "worse" | "none";

export interface Compared {
  readonly pattern: PatternId;
  readonly metric: ComparedMetric;
  /**
   * Milliseconds. Of `capacity` right answers per second: the mean over all loads of several callers at which the limit holds in
   * both runs.
   */
  readonly now: number;
  readonly before: number;
  /** `now / before`. */
  readonly ratio: Estimate;
  /** `none`: the runs cannot tell them apart. */
  readonly difference: Difference;
}

export interface Comparison {
  readonly baselineId: string;
  /** For each pattern that both runs measured. */
  readonly rows: readonly Compared[];
  /** How many rows are worse, better, and neither. */
  readonly worse: number;
  readonly better: number;
  readonly notDistinguishable: number;
  /** False: no difference in speed is named, because something else may have changed the numbers of a run. */
  readonly isTrusted: boolean;
  /** How much slower the machine was than for the baseline; `null`: unknown, so nothing is converted. */
  readonly slowness: number | null;
  /** Why the numbers should not be compared, if so. */
  readonly caveats: readonly string[];
}

/** How a number of one pattern changed. */
interface Change {
  readonly pattern: PatternId;
  readonly now: number;
  readonly before: number;
  readonly ratio: Estimate;
  /** The probability that two runs of the same code differ as much. */
  readonly chance: number;
  /** Set if only one of the runs has wrong answers: fast errors are no improvement. */
  readonly fault: Difference | null;
}

const NUMBERS: Readonly<Record<keyof ComparedLoads, Metric>> = {
  response: { name: "typical", of: typicalMs, assumed: 0.1 },
  capacity: PER_SECOND,
  // Also with few requests: the repeats show how uncertain it then is.
  tail: { name: "p99", of: ({ durationsUs }) => quantileMs(durationsUs, 0.99), assumed: 0.5 },
  speed: { ...PER_SECOND, name: "speed" },
};

export function compareRuns(run: Run, baseline: Run): Comparison {
  const now = repeatsOf(loadNumbers(run));
  const before = repeatsOf(loadNumbers(baseline));
  const loads = run.patterns.map(({ id }) => {
    const of = (groups: readonly Repeated[]) =>
      groups.filter(({ repeats: [one] }) => one?.session.pattern === id);
    return comparedLoads({ now: of(now), before: of(before) }, run.limit);
  });
  const changesOf = (name: keyof ComparedLoads) =>
    changes(
      loads.flatMap((one) => one[name] ?? []),
      NUMBERS[name],
    );
  const speeds = changesOf("speed");
  const metrics = (["response", "capacity", "tail"] as const).map((metric) => ({
    metric,
    changes: changesOf(metric),
  }));
  const comparisons = metrics.reduce((sum, one) => sum + one.changes.length, 0);
  const isTrusted = !isDoubtful(run) && !isDoubtful(baseline);
  const rows = run.patterns.flatMap(({ id }) =>
    metrics.flatMap(({ metric, changes: all }) => {
      const change = all.find(({ pattern }) => pattern === id);
      const speed = speeds.find(({ pattern }) => pattern === id);
      if (change === undefined) return [];
      const isSure = change.chance * comparisons < CHANCE_MAX;
      const isShownBySpeed =
        metric !== "tail" &&
        speed !== undefined &&
        speed.chance * speeds.length < CHANCE_MAX &&
        isBetter("capacity", speed) === isBetter(metric, change);
      return [rowOf(metric, change, isTrusted && (isSure || isShownBySpeed))];
    }),
  );
  const count = (difference: Difference) =>
    rows.filter((row) => row.difference === difference).length;
  return {
    baselineId: baseline.id,
    rows,
    worse: count("worse"),
    better: count("better"),
    notDistinguishable: count("none"),
    isTrusted,
    slowness: slownessOfAll(loads.flatMap(({ response, capacity }) => [response, capacity])),
    caveats: caveatsOf(run, baseline),
  };
}

/** Requires the same loads of all patterns: together they show how much repeats differ. */
function changes(loads: readonly Both<Repeated>[], metric: Metric): Change[] {
  const { measure } = learnRepeats(loads.flatMap(({ now, before }) => [now, before]));
  return loads.flatMap((load) => {
    const number = converted(metric, load);
    const now = measure(load.now.repeats, number);
    const before = measure(load.before.repeats, number);
    const pattern = load.now.repeats[0]?.session.pattern;
    if (now === null || before === null || pattern === undefined) return [];
    const value = now.value / before.value;
    const { error, degrees } = errorOfDifference(now, before, number);
    const [isWrong, wasWrong] = [load.now, load.before].map(
      ({ repeats }) => wrongPart(repeats) > WRONG_MAX,
    );
    return [
      {
        pattern,
        now: now.value,
        before: before.value,
        ratio: intervalOf({ value, error, degrees }),
        chance: chanceOf(Math.log(value) / error, degrees),
        fault: isWrong === wasWrong ? null : isWrong ? "worse" : "better",
      },
    ];
  });
}

function slownessOfAll(loads: readonly (Both<Repeated> | null)[]): number | null {
  const known = loads.flatMap((load) => (load === null ? [] : [slownessOf(load)]));
  const logs = known.flatMap((slowness) => (slowness === null ? [] : [Math.log(slowness)]));
  return logs.length === 0 || logs.length < known.length ? null : Math.exp(mean(logs));
}

const isBetter = (metric: ComparedMetric, { ratio }: Change): boolean =>
  ratio.value > 1 === (metric === "capacity");

/** `isSure`: the runs can be trusted, and chance hardly causes this change in any of the comparisons. */
function rowOf(metric: ComparedMetric, change: Change, isSure: boolean): Compared {
  const { pattern, now, before, ratio, fault } = change;
  const isLarge = Math.abs(Math.log(ratio.value)) > Math.log(1 + RUNS_DIFFER_BY[metric]);
  const difference = isSure && isLarge ? (isBetter(metric, change) ? "better" : "worse") : "none";
  return { pattern, metric, now, before, ratio, difference: fault ?? difference };
}
