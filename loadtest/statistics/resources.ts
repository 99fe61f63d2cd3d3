/**
 * @module
 * What the processes used during a load, and what limited it. Only samples that lie wholly within a load count for the CPU:
 * between two loads k6 ends and starts.
 */
import type { Resources, Role } from "../run-file/schema.ts";
import { type LoadNumbers, type Span, sumOf } from "./load-numbers.ts";
import { mean } from "./quantile.ts";

/** The part of the machine's CPU time that other programs may use. */
export const OTHERS_MAX = 0.1;
/** From this part of its allowed CPU time on, k6 is used up. */
export const GENERATOR_BUSY_MAX = 0.8;
/** If callers spend more of their time between an answer and the next request, k6 is slower than the service. */
export const CALLERS_IDLE_MAX = 0.35;
/** From so much of a CPU on a process is used up: the Worker, a Redis database and the endpoints run on one thread. */
const PROCESS_BUSY_MAX = 0.85;
const MACHINE_BUSY_MAX = 0.92;

export const STORES: readonly Role[] = ["gateway", "redis", "postgres"];

/** The CPUs that some series of CPU times used together within the spans; `null`: no such series or sample. */
function cpusWithin(
  { timesMs }: Resources,
  series: readonly (readonly number[])[],
  spans: readonly Span[],
): number | null {
  let [usedMs, lengthMs] = [0, 0];
  for (const [place, toMs] of timesMs.entries()) {
    const fromMs = timesMs[place - 1] ?? Number.NEGATIVE_INFINITY;
    if (!spans.some((span) => fromMs >= span.fromMs && toMs <= span.toMs)) continue;
    usedMs += sumOf(series, (cpuMs) => cpuMs[place] ?? 0);
    lengthMs += toMs - fromMs;
  }
  return lengthMs === 0 || series.length === 0 ? null : usedMs / lengthMs;
}

const seriesOf = ({ processes }: Resources, roles: readonly Role[]) =>
  processes.filter(({ role }) => roles.includes(role));

/** The CPUs that the processes of a role used; `null`: not sampled. */
export function cpusOf(resources: Resources, role: Role, spans: readonly Span[]): number | null {
  const series = seriesOf(resources, [role]).map(({ cpuMs }) => cpuMs);
  return cpusWithin(resources, series, spans);
}

/** The busy part of the whole machine, 0 to 1; `null`: unknown. */
function machinePart(resources: Resources, spans: readonly Span[]): number | null {
  const { machineCpuMs, generator } = resources;
  const cpus = machineCpuMs && cpusWithin(resources, [machineCpuMs], spans);
  return cpus && cpus / generator.limits.machineCpus;
}

/** The part of the machine that programs used which do not belong to the measurement, 0 to 1; `null`: unknown. */
export function othersPart(resources: Resources, spans: readonly Span[]): number | null {
  const all = machinePart(resources, spans);
  const series = resources.processes.map(({ cpuMs }) => cpuMs);
  const own = (cpusWithin(resources, series, spans) ?? 0) / resources.generator.limits.machineCpus;
  return all && Math.min(1, Math.max(0, all - own));
}

/** Resident KiB of some roles, summed over their processes, at each sample. */
export function rssSeries(resources: Resources, ...roles: Role[]): number[] {
  const series = seriesOf(resources, roles);
  return resources.timesMs.map((_, place) => sumOf(series, ({ rssKib }) => rssKib[place] ?? 0));
}

/** Resident MiB during the load, with the sample before and the one after it; `null`: not sampled. */
function mibDuring(resources: Resources, span: Span, ...roles: Role[]): number[] | null {
  if (seriesOf(resources, roles).length === 0) return null;
  const before = resources.timesMs.findLastIndex((timeMs) => timeMs <= span.fromMs);
  const after = resources.timesMs.findIndex((timeMs) => timeMs >= span.toMs);
  return rssSeries(resources, ...roles)
    .slice(Math.max(0, before), after === -1 ? undefined : after + 1)
    .map((kib) => kib / 1_024);
}

type Measure = (resources: Resources, one: LoadNumbers) => number | null;

/** The mean over the repeats for which it is known. */
function over(repeats: readonly LoadNumbers[], measure: Measure): number | null {
  const known = repeats.flatMap(
    (one) => (one.session.resources && measure(one.session.resources, one)) ?? [],
  );
  return known.length === 0 ? null : mean(known);
}

/** Means over the repeats of a load; `null`: not sampled. */
export interface Usage {
  /** CPU time of a request in microseconds. */
  readonly cpuUs: Readonly<Partial<Record<Role, number | null>>>;
  /** Highest resident memory of the Worker, if its process was started for this pattern. */
  readonly workerMib: number | null;
  readonly storesGrowthMib: number | null;
}

export function usageOf(repeats: readonly LoadNumbers[]): Usage {
  const cpuUs = (role: Role) =>
    over(repeats, (resources, { span, requests }) => {
      const cpus = cpusOf(resources, role, [span]);
      return cpus && (cpus * (span.toMs - span.fromMs) * 1_000) / requests;
    });
  const roles: Role[] = ["worker", ...STORES, "generator"];
  return {
    cpuUs: Object.fromEntries(roles.map((role) => [role, cpuUs(role)])),
    workerMib: over(repeats, (resources, { session, span }) => {
      const mib = session.isFreshProcess ? mibDuring(resources, span, "worker") : null;
      return mib && Math.max(...mib);
    }),
    storesGrowthMib: over(repeats, (resources, { span }) => {
      const mib = mibDuring(resources, span, "redis", "postgres");
      return mib && Math.max(0, (mib.at(-1) ?? 0) - (mib[0] ?? 0));
    }),
  };
}

/** What was used up, in words; `null`: nothing that the lab sampled, so the callers waited for the network or for each other. */
export function bottleneckOf(repeats: readonly LoadNumbers[]): string | null {
  const reaches = (most: number, measure: Measure) => (over(repeats, measure) ?? 0) >= most;
  const busiest =
    (...roles: Role[]): Measure =>
    (resources, { span }) => {
      const used = seriesOf(resources, roles).map(
        (one) => cpusWithin(resources, [one.cpuMs], [span]) ?? 0,
      );
      return Math.max(0, ...used);
    };
  const generator: Measure = (resources, { span }) =>
    (cpusOf(resources, "generator", [span]) ?? 0) / resources.generator.limits.allowedCpus;
  const idle = mean(repeats.map(({ idlePart }) => idlePart));
  if (reaches(GENERATOR_BUSY_MAX, generator) || idle > CALLERS_IDLE_MAX) return "k6";
  if (reaches(PROCESS_BUSY_MAX, busiest("worker"))) return "the Worker's CPU";
  if (reaches(PROCESS_BUSY_MAX, busiest(...STORES))) return "a store's CPU";
  if (reaches(OTHERS_MAX, (resources, { span }) => othersPart(resources, [span])))
    return "other programs on the machine";
  const isFull = reaches(MACHINE_BUSY_MAX, (resources, { span }) => machinePart(resources, [span]));
  return isFull ? "the whole machine" : null;
}
