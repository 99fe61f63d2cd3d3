/**
 * @module
 * Samples CPU and memory of every process of a measurement at a fixed rate while k6 runs.
 *
 * 1. All processes are read within a millisecond or two. Each sample contains its real time, so late timers do no harm.
 * 2. New processes are searched once a second, so that a store that restarts during the load is sampled too.
 * 3. There are at most `SAMPLES_MAX` samples. A longer run has no samples at its end, so the validity rules reject it.
 */
import { performance } from "node:perf_hooks";
import type { GeneratorLimits, Resources } from "../../run-file/schema.ts";
import {
  allowedCpuList,
  busyPart,
  type CpuTicks,
  cpuTicks,
  generatorLimits,
  type ThrottleReading,
  throttledMs,
  throttleReading,
} from "./limits.ts";
import { type ProcessInfo, type ProcessReader, processReader } from "./processes.ts";
import { type KnownProcesses, type NamedProcess, nameProcesses } from "./roles.ts";

/** Short loads take a second. */
const SAMPLE_INTERVAL_MS = 200;
const DISCOVERY_INTERVAL_MS = 1_000;
/** More than two hours, for 50,000 requests to a deployment that is far away. */
const SAMPLES_MAX = 50_000;

interface Series extends NamedProcess {
  readonly cpuMs: number[];
  readonly rssKib: number[];
  lastCpuMs: number | null;
}

interface HeldReading {
  readonly atMs: number;
  readonly throttle: ThrottleReading;
  readonly ticks: CpuTicks | null;
  readonly machine: CpuTicks | null;
  readonly isStopped: boolean;
}

function heldReading(atMs: number, generators: readonly ProcessInfo[]): HeldReading {
  const pids = generators.map((info) => info.pid);
  const lists = pids.flatMap((pid) => allowedCpuList(pid) ?? []);
  return {
    atMs,
    throttle: new Map(pids.flatMap((pid) => [...throttleReading(pid)])),
    ticks: cpuTicks(lists.length === 0 ? null : lists),
    machine: cpuTicks(null),
    isStopped: generators.some((info) => info.isStopped),
  };
}

/** A tick of `/proc/stat` is a hundredth of a second on every Linux. */
const TICK_MS = 10;

function machineCpuMs(readings: readonly HeldReading[]): number[] | null {
  if (readings.some(({ machine }) => machine === null)) return null;
  return readings.map(({ machine }, place) => {
    const before = readings[place - 1]?.machine ?? machine;
    return Math.max(0, (machine?.busy ?? 0) - (before?.busy ?? 0)) * TICK_MS;
  });
}

const tighter = (a: GeneratorLimits, b: GeneratorLimits): GeneratorLimits =>
  b.allowedCpus < a.allowedCpus ? b : a;

export interface Sampler {
  /** Takes the last sample. `startMs` (since 1970) is the start of the first load, from which all times are counted. */
  stop(startMs: number): Promise<Resources>;
}

export async function startSampler(
  known: KnownProcesses & { readonly generatorPid: number },
  intervalMs: number = SAMPLE_INTERVAL_MS,
  reader: ProcessReader = processReader(),
): Promise<Sampler> {
  const recorder = recording(known, reader);
  await recorder.sample();
  let isRunning = true;
  let wake: (() => void) | null = null;
  const loop = (async () => {
    let dueMs = performance.now() + intervalMs;
    while (isRunning) {
      await new Promise<void>((resolve) => {
        wake = resolve;
        setTimeout(resolve, Math.max(0, dueMs - performance.now()));
      });
      await recorder.sample();
      dueMs = Math.max(dueMs + intervalMs, performance.now());
    }
  })();
  return {
    async stop(startMs) {
      isRunning = false;
      wake?.();
      await loop;
      return recorder.resources(intervalMs, startMs);
    },
  };
}

function recording(
  known: KnownProcesses & { readonly generatorPid: number },
  reader: ProcessReader,
) {
  const series = new Map<number, Series>();
  const timesMs: number[] = [];
  const held: HeldReading[] = [];
  let limits = generatorLimits(known.generatorPid);
  let discoveredMs = Number.NEGATIVE_INFINITY;

  const discover = async () => {
    for (const named of nameProcesses(await reader.all(), known)) {
      if (series.has(named.pid)) continue;
      const blanks = timesMs.map(() => 0);
      series.set(named.pid, { ...named, cpuMs: [...blanks], rssKib: [...blanks], lastCpuMs: null });
      // k6 may be started by a wrapper with other limits. The lowest limit counts.
      if (named.role === "generator") limits = tighter(limits, generatorLimits(named.pid));
    }
    discoveredMs = performance.now();
  };

  return {
    async sample() {
      if (timesMs.length >= SAMPLES_MAX) return;
      if (performance.now() - discoveredMs >= DISCOVERY_INTERVAL_MS) await discover();
      const usage = new Map((await reader.some(series.keys())).map((info) => [info.pid, info]));
      const atMs = Date.now();
      timesMs.push(atMs);
      const generators: ProcessInfo[] = [];
      for (const one of series.values()) {
        const info = usage.get(one.pid);
        const usedMs = info === undefined ? 0 : info.cpuMs - (one.lastCpuMs ?? info.cpuMs);
        one.cpuMs.push(Math.max(0, usedMs));
        one.rssKib.push(info?.rssKib ?? 0);
        one.lastCpuMs = info?.cpuMs ?? one.lastCpuMs;
        if (info !== undefined && one.role === "generator") generators.push(info);
      }
      held.push(heldReading(atMs, generators));
    },

    resources(intervalMs: number, startMs: number): Resources {
      const inside = held.filter(({ atMs }) => atMs >= startMs);
      const first = inside[0];
      const last = inside.at(-1);
      return {
        intervalMs,
        timesMs: timesMs.map((atMs) => atMs - startMs),
        processes: [...series.values()].map(({ role, name, cpuMs, rssKib }) => ({
          role,
          name,
          cpuMs,
          rssKib,
        })),
        machineCpuMs: machineCpuMs(held),
        generator: {
          limits,
          stoppedSamples: inside.filter((reading) => reading.isStopped).length,
          throttledMs: throttledMs(inside.map((reading) => reading.throttle)),
          allowedCpusBusy: first && last ? busyPart(first.ticks, last.ticks) : null,
        },
      };
    },
  };
}
