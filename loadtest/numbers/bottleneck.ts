/**
 * @module
 * Names what limited a load.
 */
import type { Resources, Role } from "../run-file/schema.ts";
import { type LoadNumbers, sumOf } from "./load-numbers.ts";
import { othersPart } from "./others.ts";
import { mean } from "./quantile.ts";
import { usedWithin } from "./resources.ts";
import { usageOf } from "./usage.ts";

/** From so much of a CPU on a process is used up: the Worker, a Redis database and the endpoints run on one thread. */
const PROCESS_BUSY_MIN = 0.85;
/** From this part of all CPUs on the machine is used up. */
const MACHINE_BUSY_MIN = 0.92;
const OTHERS_MIN = 0.1;
/** From this part of its allowed CPU time on k6 is used up. */
const GENERATOR_BUSY_MIN = 0.8;
/** If callers spend more of their time between an answer and the next request, k6 is slower than the service. */
const CALLERS_IDLE_MAX = 0.35;

/**
 * What was used up: one thread of the Worker, a store, k6, the whole machine, other programs on it, or nothing that the lab
 * sampled (then the callers waited, for the network or for each other).
 */
export interface Bottleneck {
  readonly kind: "worker" | "store" | "generator" | "machine" | "others" | "none";
  /** CPUs in use at that load, by role. */
  readonly cpus: ReadonlyMap<Role, number>;
}

export function bottleneckOf(repeats: readonly LoadNumbers[]): Bottleneck {
  return { kind: kindOf(repeats), cpus: usageOf(repeats).cpus };
}

function kindOf(repeats: readonly LoadNumbers[]): Bottleneck["kind"] {
  const over = (part: (resources: Resources, one: LoadNumbers) => number | null): number => {
    const parts = repeats.flatMap((one) => {
      const { resources } = one.session;
      return (resources && part(resources, one)) ?? [];
    });
    return parts.length === 0 ? 0 : mean(parts);
  };
  const busiest = (roles: readonly Role[]) =>
    over((resources, one) => busiestProcess(resources, one, roles));
  const generator = over(
    (resources, one) =>
      busiestProcess(resources, one, ["generator"]) / resources.generator.limits.allowedCpus,
  );
  if (generator >= GENERATOR_BUSY_MIN || callersIdle(repeats) > CALLERS_IDLE_MAX)
    return "generator";
  if (busiest(["worker"]) >= PROCESS_BUSY_MIN) return "worker";
  if (busiest(["gateway", "redis", "postgres"]) >= PROCESS_BUSY_MIN) return "store";
  if (over((resources, { span }) => othersPart(resources, [span])) >= OTHERS_MIN) return "others";
  return over(machineBusy) >= MACHINE_BUSY_MIN ? "machine" : "none";
}

/** CPUs that the busiest process of these roles used. */
function busiestProcess(
  { timesMs, processes }: Resources,
  { span }: LoadNumbers,
  roles: readonly Role[],
): number {
  const used = processes
    .filter(({ role }) => roles.includes(role))
    .map(({ cpuMs }) => usedWithin(timesMs, cpuMs, span));
  return Math.max(0, ...used) / (span.toMs - span.fromMs);
}

function machineBusy(
  { timesMs, machineCpuMs, generator }: Resources,
  { span }: LoadNumbers,
): number | null {
  if (machineCpuMs === null) return null;
  const availableMs = (span.toMs - span.fromMs) * generator.limits.machineCpus;
  return usedWithin(timesMs, machineCpuMs, span) / availableMs;
}

/** The part of their time that the callers spent between requests, 0 to 1. */
function callersIdle(repeats: readonly LoadNumbers[]): number {
  const busyMs = sumOf(repeats, ({ meanMs, requests }) => meanMs * requests);
  const wholeMs = sumOf(repeats, ({ load, span }) => load.callers * (span.toMs - span.fromMs));
  return 1 - busyMs / wholeMs;
}
