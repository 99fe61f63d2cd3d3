/**
 * @module
 * How much CPU time a process may use, and whether the system throttled it. On systems other than Linux only the number of
 * CPUs and GOMAXPROCS are known.
 */
import { cpus } from "node:os";
import { tryReadText } from "../../../local/command-support/state-file.ts";
import type { GeneratorLimits, Resources } from "../../run-file/schema.ts";

/** Returns a function that reports the process's CPU limits, and how much they have throttled it since this call. */
export function watchLimits(pid: number): () => Omit<Resources["generator"], "stoppedSamples"> {
  const allowedCpuIds = allowedCpuList(pid);
  const [throttle, ticks] = [throttleReading(pid), cpuTicks(allowedCpuIds)];
  return () => ({
    limits: generatorLimits(pid),
    throttledMs: throttledMs(throttle, throttleReading(pid)),
    allowedCpusBusy: cpuUtilization(ticks, cpuTicks(allowedCpuIds)),
  });
}

/** The lowest of CPU affinity, cgroup quotas and GOMAXPROCS. */
export function generatorLimits(pid: number): GeneratorLimits {
  const machineCpus = cpus().length;
  const goMaxProcs = Number(/(?:^|\0)GOMAXPROCS=(\d+)/.exec(environment(pid))?.[1] ?? 0);
  const candidates = [
    { cpus: allowedCpuList(pid)?.length ?? machineCpus, by: "CPU affinity" },
    { cpus: quotaCpus(pid) ?? machineCpus, by: "a cgroup quota" },
    { cpus: goMaxProcs > 0 ? goMaxProcs : machineCpus, by: "GOMAXPROCS" },
  ];
  const tightestLimit = candidates.reduce((a, b) => (b.cpus < a.cpus ? b : a));
  const isLimited = tightestLimit.cpus < machineCpus;
  return {
    machineCpus,
    allowedCpus: Math.min(tightestLimit.cpus, machineCpus),
    limitedBy: isLimited ? tightestLimit.by : null,
  };
}

/** The environment of the process at its start, or our own if that is unknown. */
function environment(pid: number): string {
  return tryReadText(`/proc/${pid}/environ`) ?? `GOMAXPROCS=${process.env["GOMAXPROCS"] ?? ""}`;
}

/** The numbers of the CPUs that the process may run on, or `null` if unknown. */
function allowedCpuList(pid: number): number[] | null {
  const list = /^Cpus_allowed_list:\s*(\S+)$/m.exec(tryReadText(`/proc/${pid}/status`) ?? "")?.[1];
  return list === undefined ? null : parseCpuList(list);
}

/** Parses a list such as `0-3,8`. */
export function parseCpuList(list: string): number[] {
  return list.split(",").flatMap((part) => {
    const [from, to = from] = part.split("-").map(Number);
    if (from === undefined || to === undefined) return [];
    return Array.from({ length: to - from + 1 }, (_, offset) => from + offset);
  });
}

/** Folders of the cgroup that limits CPU and of all its parents, innermost first (v2 and v1). */
function cpuCgroups(pid: number): string[] {
  const lines = (tryReadText(`/proc/${pid}/cgroup`) ?? "").trim().split("\n");
  const folders: string[] = [];
  for (const line of lines) {
    const [, controllers = "", path = "/"] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    const isCpu = controllers.split(",").includes("cpu");
    const root = controllers === "" ? "/sys/fs/cgroup" : isCpu ? "/sys/fs/cgroup/cpu" : null;
    if (root === null) continue;
    const parts = path.split("/").filter((part) => part !== "");
    for (let depth = parts.length; depth >= 0; depth -= 1) {
      folders.push([root, ...parts.slice(0, depth)].join("/"));
    }
  }
  return folders;
}

function quotaCpus(pid: number): number | null {
  const quotas = cpuCgroups(pid).flatMap((folder) => readQuota(folder) ?? []);
  return quotas.length === 0 ? null : Math.min(...quotas);
}

/**
 * Reads a cgroup's quota in CPUs. In v2, `cpu.max` contains `quota period` or `max period`. v1 uses two files, and -1
 * for no quota.
 */
function readQuota(folder: string): number | null {
  const v1 = () =>
    `${tryReadText(`${folder}/cpu.cfs_quota_us`)} ${tryReadText(`${folder}/cpu.cfs_period_us`)}`;
  const [quota = Number.NaN, period = Number.NaN] = (tryReadText(`${folder}/cpu.max`) ?? v1())
    .split(/\s+/)
    .map(Number);
  return quota > 0 && period > 0 ? quota / period : null;
}

/** Total milliseconds for which each of a process's cgroups has been throttled since its creation, keyed by folder. */
type ThrottleReading = ReadonlyMap<string, number>;

function throttleReading(pid: number): ThrottleReading {
  return new Map(
    cpuCgroups(pid).map((folder) => {
      const stat = tryReadText(`${folder}/cpu.stat`) ?? "";
      const us = /^throttled_usec (\d+)$/m.exec(stat)?.[1];
      const ns = /^throttled_time (\d+)$/m.exec(stat)?.[1];
      return [folder, us === undefined ? Number(ns ?? 0) / 1e6 : Number(us) / 1e3];
    }),
  );
}

/**
 * Returns the longest time for which any cgroup was throttled between the readings. Each cgroup is compared with its
 * own earlier value, so that a parent's large historical total cannot hide the throttling of a child.
 */
export const throttledMs = (before: ThrottleReading, after: ThrottleReading): number =>
  Math.max(0, ...[...after].map(([folder, ms]) => ms - (before.get(folder) ?? ms)));

interface CpuTicks {
  readonly busy: number;
  readonly total: number;
}

/** The sums of `/proc/stat` over the given CPUs (`null`: all), or `null` if the file does not exist. */
export function cpuTicks(list: readonly number[] | null): CpuTicks | null {
  const stat = tryReadText("/proc/stat");
  if (stat === null) return null;
  let busy = 0;
  let total = 0;
  for (const [, cpu, fields = ""] of stat.matchAll(/^cpu(\d+) (.*)$/gm)) {
    if (list !== null && !list.includes(Number(cpu))) continue;
    const ticks = fields.split(" ").map(Number);
    const [user = 0, nice = 0, system = 0, idle = 0, wait = 0, irq = 0, soft = 0, steal = 0] =
      ticks;
    const working = user + nice + system + irq + soft + steal;
    busy += working;
    total += working + idle + wait;
  }
  return { busy, total };
}

/** Returns the CPU utilization between two readings, 0 to 1. */
export function cpuUtilization(before: CpuTicks | null, after: CpuTicks | null): number | null {
  if (before === null || after === null || after.total <= before.total) return null;
  return (after.busy - before.busy) / (after.total - before.total);
}
