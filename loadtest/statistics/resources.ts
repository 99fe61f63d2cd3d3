/**
 * @module
 * Computes the processes' resource usage during a load, and the bottleneck. CPU usage counts only samples that lie
 * entirely within a load, because the generator prepares the next one between loads.
 */
import type { Resources, Role } from "../run-file/schema.ts";
import { type SessionLoadStats, type Span, sumBy } from "./load-numbers.ts";
import { mean } from "./quantile.ts";

/** Maximum fraction of the machine's CPU time that other programs may use. */
export const OTHER_PROGRAMS_CPU_MAX = 0.1;
/** The generator counts as saturated at this fraction of its allowed CPU time. */
export const GENERATOR_BUSY_MAX = 0.8;
/** If callers spend more than this fraction of their time between requests, the generator is the bottleneck. */
export const CALLERS_IDLE_MAX = 0.35;
/**
 * A process counts as saturated at this fraction of one CPU, because the Worker, Redis and the endpoints are
 * single-threaded.
 */
const PROCESS_BUSY_MAX = 0.85;
const MACHINE_BUSY_MAX = 0.92;

export const STORES: readonly Role[] = ["gateway", "redis", "postgres"];

/**
 * Returns the mean number of CPUs that the given series used in total during the spans, or `null` if there are no
 * series or samples.
 */
function cpusWithin(
  { timesMs }: Resources,
  series: readonly (readonly number[])[],
  spans: readonly Span[],
): number | null {
  let [usedMs, lengthMs] = [0, 0];
  for (const [index, toMs] of timesMs.entries()) {
    const fromMs = timesMs[index - 1] ?? Number.NEGATIVE_INFINITY;
    if (!spans.some((span) => fromMs >= span.fromMs && toMs <= span.toMs)) continue;
    usedMs += sumBy(series, (cpuMs) => cpuMs[index] ?? 0);
    lengthMs += toMs - fromMs;
  }
  return lengthMs === 0 || series.length === 0 ? null : usedMs / lengthMs;
}

const selectSeries = ({ processes }: Resources, roles: readonly Role[]) =>
  processes.filter(({ role }) => roles.includes(role));

/** Returns the mean number of CPUs that a role's processes used, or `null` if they were not sampled. */
export function cpusUsedBy(
  resources: Resources,
  role: Role,
  spans: readonly Span[],
): number | null {
  const series = selectSeries(resources, [role]).map(({ cpuMs }) => cpuMs);
  return cpusWithin(resources, series, spans);
}

/** Returns the CPU utilization of the whole machine, 0 to 1, or `null` if unknown. */
function machineUtilization(resources: Resources, spans: readonly Span[]): number | null {
  const { machineCpuMs, generator } = resources;
  const cpus = machineCpuMs && cpusWithin(resources, [machineCpuMs], spans);
  return cpus && cpus / generator.limits.machineCpus;
}

/** Returns the fraction of the machine's CPU used by programs outside the measurement, or `null` if unknown. */
export function otherProgramsShare(resources: Resources, spans: readonly Span[]): number | null {
  const totalShare = machineUtilization(resources, spans);
  const series = resources.processes.map(({ cpuMs }) => cpuMs);
  const measuredShare =
    (cpusWithin(resources, series, spans) ?? 0) / resources.generator.limits.machineCpus;
  return totalShare && Math.min(1, Math.max(0, totalShare - measuredShare));
}

/** Returns the total resident KiB of the given roles at each sample. */
export function rssSeries(resources: Resources, ...roles: Role[]): number[] {
  const series = selectSeries(resources, roles);
  return resources.timesMs.map((_, index) => sumBy(series, ({ rssKib }) => rssKib[index] ?? 0));
}

/**
 * Returns the resident MiB at each sample during the span, plus one sample on either side. Returns `null` if the roles
 * were not sampled.
 */
function mibDuring(resources: Resources, span: Span, ...roles: Role[]): number[] | null {
  if (selectSeries(resources, roles).length === 0) return null;
  const before = resources.timesMs.findLastIndex((timeMs) => timeMs <= span.fromMs);
  const after = resources.timesMs.findIndex((timeMs) => timeMs >= span.toMs);
  return rssSeries(resources, ...roles)
    .slice(Math.max(0, before), after === -1 ? undefined : after + 1)
    .map((kib) => kib / 1_024);
}

type Measure = (resources: Resources, one: SessionLoadStats) => number | null;

/** Averages a measure over the repeats in which it is known. */
function meanOver(repeats: readonly SessionLoadStats[], measure: Measure): number | null {
  const values = repeats.flatMap(
    (one) => (one.session.resources && measure(one.session.resources, one)) ?? [],
  );
  return values.length === 0 ? null : mean(values);
}

/** The fraction of the machine's CPU time that the generator used during the loads, or `null` if it was not sampled. */
export const generatorCpuShare = (loads: readonly SessionLoadStats[]): number | null =>
  meanOver(loads, (resources, { span }) => {
    const cpus = cpusUsedBy(resources, "generator", [span]);
    return cpus && cpus / resources.generator.limits.machineCpus;
  });

/** Resource usage, averaged over the repeats of a load. `null` means not sampled. */
export interface Usage {
  /** CPU time per request in microseconds, by role. */
  readonly cpuUs: Readonly<Partial<Record<Role, number | null>>>;
  /** Highest resident memory of the Worker, if its process was started for this pattern. */
  readonly workerMib: number | null;
  readonly storesGrowthMib: number | null;
}

export function computeUsage(repeats: readonly SessionLoadStats[]): Usage {
  const cpuUs = (role: Role) =>
    meanOver(repeats, (resources, { span, requests }) => {
      const cpus = cpusUsedBy(resources, role, [span]);
      return cpus && (cpus * (span.toMs - span.fromMs) * 1_000) / requests;
    });
  const roles: Role[] = ["worker", ...STORES, "generator"];
  return {
    cpuUs: Object.fromEntries(roles.map((role) => [role, cpuUs(role)])),
    workerMib: meanOver(repeats, (resources, { session, span }) => {
      const mib = session.isFreshProcess ? mibDuring(resources, span, "worker") : null;
      return mib && Math.max(...mib);
    }),
    storesGrowthMib: meanOver(repeats, (resources, { span }) => {
      const mib = mibDuring(resources, span, "redis", "postgres");
      return mib && Math.max(0, (mib.at(-1) ?? 0) - (mib[0] ?? 0));
    }),
  };
}

/**
 * Names the saturated resource. Returns `null` if no sampled resource was saturated, which means that the callers
 * waited for the network or for each other.
 */
export function findBottleneck(repeats: readonly SessionLoadStats[]): string | null {
  const reachesThreshold = (threshold: number, measure: Measure) =>
    (meanOver(repeats, measure) ?? 0) >= threshold;
  const busiest =
    (...roles: Role[]): Measure =>
    (resources, { span }) => {
      const used = selectSeries(resources, roles).map(
        (one) => cpusWithin(resources, [one.cpuMs], [span]) ?? 0,
      );
      return Math.max(0, ...used);
    };
  const generator: Measure = (resources, { span }) =>
    (cpusUsedBy(resources, "generator", [span]) ?? 0) / resources.generator.limits.allowedCpus;
  const idle = mean(repeats.map(({ idleShare }) => idleShare));
  if (reachesThreshold(GENERATOR_BUSY_MAX, generator) || idle > CALLERS_IDLE_MAX)
    return "the load generator";
  if (reachesThreshold(PROCESS_BUSY_MAX, busiest("worker"))) return "the Worker's CPU";
  if (reachesThreshold(PROCESS_BUSY_MAX, busiest(...STORES))) return "a store's CPU";
  const isMachineSaturated = reachesThreshold(MACHINE_BUSY_MAX, (resources, { span }) =>
    machineUtilization(resources, [span]),
  );
  // Other programs limit nothing while the machine has CPU time to spare.
  if (!isMachineSaturated) return null;
  const isDisturbed = reachesThreshold(OTHER_PROGRAMS_CPU_MAX, (resources, { span }) =>
    otherProgramsShare(resources, [span]),
  );
  return isDisturbed ? "other programs on the machine" : "the whole machine";
}
