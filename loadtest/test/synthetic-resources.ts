import type { Load, Resources, Role } from "../run-file/schema.ts";

const INTERVAL_MS = 250;
const CPUS = 2;

export const isServiceRole = (role: Role): boolean =>
  role === "worker" || role === "gateway" || role === "redis" || role === "postgres";

export interface ResourceUsage {
  /** Worker CPU time per request. */
  readonly workerMs: number;
  /** Fraction of the machine's CPU time that other programs use. */
  readonly otherProgramsShare: number;
  readonly repeat: number;
}

/**
 * Simulates a sampler's readings during the loads: CPU time proportional to the requests, and slowly growing memory.
 */
export function syntheticResources(
  loads: readonly Load[],
  { workerMs, otherProgramsShare, repeat }: ResourceUsage,
): Resources {
  const spans = loads.map(({ startMs, requests }) => {
    const spanMs = requests.endStepMs.reduce((sum, step) => sum + step, 0);
    return { startMs, endMs: startMs + spanMs, perMs: requests.endStepMs.length / spanMs };
  });
  const samples = Math.ceil((spans.at(-1)?.endMs ?? 0) / INTERVAL_MS) + 3;
  const timesMs = Array.from({ length: samples }, (_, place) => (place - 1) * INTERVAL_MS);
  /** Requests since the previous sample. */
  const requests = timesMs.map((timeMs) =>
    spans.reduce((sum, { startMs, endMs, perMs }) => {
      const insideMs = Math.min(endMs, timeMs) - Math.max(startMs, timeMs - INTERVAL_MS);
      return sum + Math.max(0, insideMs) * perMs;
    }, 0),
  );
  const series = (role: Role, name: string, requestMs: number, mib: number) => ({
    role,
    name,
    cpuMs: requests.map((count) => count * requestMs),
    rssKib: timesMs.map((_, place) => Math.round(mib * 1_024 * (1 + place / 100) + repeat)),
  });
  const processes = [
    series("worker", "workerd", workerMs * 0.97, 180),
    series("gateway", "redis-http", 0.1, 90),
    series("redis", "redis main", 0.05, 12),
    series("postgres", "neon-http", 0.02, 240),
    series("generator", "k6", 0.16, 80),
    series("lab", "lab", 0.02, 90),
  ];
  return {
    intervalMs: INTERVAL_MS,
    timesMs,
    processes,
    machineCpuMs: timesMs.map((_, place) =>
      processes.reduce(
        (sum, { cpuMs }) => sum + (cpuMs[place] ?? 0),
        otherProgramsShare * CPUS * INTERVAL_MS,
      ),
    ),
    generator: {
      limits: { machineCpus: CPUS, allowedCpus: CPUS, limitedBy: null },
      stoppedSamples: 0,
      throttledMs: 0,
      allowedCpusBusy: 0.7,
    },
  };
}
