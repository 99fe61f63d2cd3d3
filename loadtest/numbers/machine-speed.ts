/**
 * @module
 * Takes the speed of the machine out of a comparison. A virtual machine can be two or three times slower than some minutes ago,
 * although no other program runs on it.
 *
 * For each request of a journey k6 does the same work, however fast the answer comes. So the CPU time that a request takes from k6
 * tells how fast the machine was during this very load.
 */
import type { Both } from "./compared-loads.ts";
import { generatorMsPerRequest, type Repeated } from "./load-numbers.ts";
import { mean } from "./quantile.ts";
import type { Metric } from "./repeats.ts";

interface Dependence {
  /** If k6 needs more CPU time by a factor, the metric grows by this power of it. */
  readonly power: number;
  /** By how much equal sessions differ after the conversion. */
  readonly deviation: number;
}

/** Fitted to 400 sessions of two patterns, on a machine whose speed changed by a factor of three. */
const DEPENDENCES: Readonly<Record<string, Dependence>> = {
  typical: { power: 0.9, deviation: 0.05 },
  perSecond: { power: -1, deviation: 0.05 },
  speed: { power: -0.95, deviation: 0.04 },
  p99: { power: 0.5, deviation: 0.35 },
};
/** The power is not the same for all patterns. This is its standard deviation. */
const POWERS_DIFFER_BY = 0.15;
/** Neighbouring sessions resemble each other. So the mean of a run is as uncertain as if they differed by so many times more. */
const ALIKE = 1.7;
/** The usual deviation counts as much as that of so many further repeats. */
const USUAL_DEGREES = 2;

/** How much more CPU time a request took from k6 than for the baseline; `null`: unknown, so nothing is converted. */
export function slownessOf({ now, before }: Both<Repeated>): number | null {
  const [nowMs, beforeMs] = [generatorMsFor(now), generatorMsFor(before)];
  return nowMs === null || beforeMs === null ? null : nowMs / beforeMs;
}

/** The metric as if all sessions had run on the machine as it was on average for `now`. */
export function converted(metric: Metric, loads: Both<Repeated>): Metric {
  const usual = DEPENDENCES[metric.name];
  const slowness = slownessOf(loads);
  const nowMs = generatorMsFor(loads.now);
  if (usual === undefined || slowness === null || nowMs === null) return metric;
  const { power, doubt } = powerOf(metric, loads, usual);
  return {
    ...metric,
    alike: ALIKE,
    betweenRuns: doubt * Math.log(slowness),
    usual: { deviation: usual.deviation, degrees: USUAL_DEGREES },
    of: (load) => metric.of(load) / ((generatorMsPerRequest(load) ?? nowMs) / nowMs) ** power,
  };
}

/** The usual power, corrected by what the repeats of each run show, and its standard error. */
function powerOf({ of }: Metric, { now, before }: Both<Repeated>, usual: Dependence) {
  const points = [now, before].flatMap(({ repeats }) => {
    const speeds = centered(repeats.map((load) => generatorMsPerRequest(load) ?? 1));
    const values = centered(repeats.map(of));
    return speeds.map((speed, place) => ({ speed, value: values[place] ?? 0 }));
  });
  const certainty = usual.deviation ** -2;
  let precision = POWERS_DIFFER_BY ** -2;
  let sum = usual.power * precision;
  for (const { speed, value } of points) {
    // A load without a right answer has no logarithm.
    if (!Number.isFinite(value)) continue;
    precision += certainty * speed ** 2;
    sum += certainty * speed * value;
  }
  return { power: sum / precision, doubt: precision ** -0.5 };
}

/** The logarithms, as differences to their mean. */
function centered(values: readonly number[]): number[] {
  const logs = values.map(Math.log);
  const middle = mean(logs);
  return logs.map((log) => log - middle);
}

/** The geometric mean of all repeats; `null` if it is unknown for one. */
function generatorMsFor({ repeats }: Repeated): number | null {
  const logs = repeats.map((load) => Math.log(generatorMsPerRequest(load) ?? Number.NaN));
  return logs.some(Number.isNaN) ? null : Math.exp(mean(logs));
}
