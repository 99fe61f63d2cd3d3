/**
 * @module
 * Samples the CPU and memory of every process in a measurement at a fixed rate.
 *
 * 1. All processes are read within a millisecond or two. Each sample records its actual time, so late timers do no
 *    harm.
 * 2. The process list is refreshed once a second, and whenever a new generator starts. A store that restarts during a load is
 *    therefore still sampled.
 * 3. Sampling stops after `SAMPLES_MAX` samples. A longer run has no samples at its end, so the validity rules reject
 *    it.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Resources } from "../../run-file/schema.ts";
import { cpuTicks, watchLimits } from "./limits.ts";
import { type ProcessReader, processReader } from "./processes.ts";
import { type KnownProcesses, type NamedProcess, nameProcesses } from "./roles.ts";

/** The sampling interval, which is short enough for the shortest loads (500 ms). */
const SAMPLE_INTERVAL_MS = 200;
const DISCOVERY_INTERVAL_MS = 1_000;
/**
 * The maximum number of samples. They cover more than two hours, enough for 50,000 requests to a distant deployment.
 */
const SAMPLES_MAX = 50_000;
/** A tick of `/proc/stat` is a hundredth of a second on every Linux. */
export const TICK_MS = 10;

export interface Sampler {
  /** Takes a final sample and stops. */
  stop(): Promise<void>;
  /** Returns the samples, with times relative to `startMs`, the Unix time at which the first load started. */
  resources(startMs: number): Resources;
}

export async function startSampler(
  getKnownProcesses: () => KnownProcesses,
  intervalMs: number = SAMPLE_INTERVAL_MS,
  reader: ProcessReader = processReader(),
): Promise<Sampler> {
  // The generator inherits the limits of the lab.
  const limits = watchLimits(process.pid);
  const processesByPid = new Map<number, NamedProcess>();
  const lastCpuMs = new Map<number, number>();
  const series = new Map<number | "generator", Resources["processes"][number]>();
  const timesMs: number[] = [];
  const busyTicks: (number | undefined)[] = [];
  let stoppedSamples = 0;
  let lastDiscovery = { atMs: 0, generatorPid: getKnownProcesses().generatorPid };

  async function sample(): Promise<void> {
    const now = { ...getKnownProcesses(), atMs: Date.now() };
    const isDue = now.atMs - lastDiscovery.atMs >= DISCOVERY_INTERVAL_MS;
    if (isDue || now.generatorPid !== lastDiscovery.generatorPid) {
      processesByPid.clear();
      for (const one of nameProcesses(await reader.all(), now)) processesByPid.set(one.pid, one);
      lastDiscovery = now;
    }
    const readings = await reader.some(processesByPid.keys());
    const index = timesMs.push(Date.now()) - 1;
    busyTicks.push(cpuTicks(null)?.busy);
    for (const { pid, cpuMs, rssKib, isStopped } of readings) {
      const { role = "lab", name = "" } = processesByPid.get(pid) ?? {};
      // Each load starts a new k6 process, so merge them into one series.
      const key = role === "generator" ? "generator" : pid;
      const one = series.get(key) ?? { role, name, cpuMs: [], rssKib: [] };
      series.set(key, one);
      const usedMs = Math.max(0, cpuMs - (lastCpuMs.get(pid) ?? cpuMs));
      one.cpuMs[index] = (one.cpuMs[index] ?? 0) + usedMs;
      one.rssKib[index] = (one.rssKib[index] ?? 0) + rssKib;
      lastCpuMs.set(pid, cpuMs);
      if (isStopped && role === "generator") stoppedSamples += 1;
    }
  }

  await sample();
  const stopped = new AbortController();
  const loop = (async () => {
    while (!stopped.signal.aborted && timesMs.length < SAMPLES_MAX) {
      await sleep(intervalMs, null, { signal: stopped.signal }).catch(() => {});
      await sample();
    }
  })();
  const fillGaps = (values: readonly number[]) => timesMs.map((_, index) => values[index] ?? 0);
  const usedMs = (ticks = 0, index = 0) =>
    Math.max(0, ticks - (busyTicks[index - 1] ?? ticks)) * TICK_MS;
  return {
    stop() {
      stopped.abort();
      return loop;
    },
    resources: (startMs) => ({
      intervalMs,
      timesMs: timesMs.map((atMs) => atMs - startMs),
      processes: [...series.values()].map((one) => ({
        ...one,
        cpuMs: fillGaps(one.cpuMs),
        rssKib: fillGaps(one.rssKib),
      })),
      machineCpuMs: busyTicks.includes(undefined) ? null : busyTicks.map(usedMs),
      generator: { ...limits(), stoppedSamples },
    }),
  };
}
