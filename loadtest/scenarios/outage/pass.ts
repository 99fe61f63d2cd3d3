/**
 * @module
 * One pass of the outage scenario: one database has one fault. Each subject gets a new Worker process with its own keys
 * and Durable Objects, so it inherits no damage, and another pattern's retries and repairs cannot block its event loop.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { StackFile } from "../../../local/stack/stack-file.ts";
import { startSampler } from "../../runner/sampler/sampler.ts";
import type { StartWorker } from "../../runner/stack/extra-workers.ts";
import { otherProgramsShare } from "../../statistics/resources.ts";
import { startFarWorker } from "../far-worker.ts";
import { Caller } from "./caller.ts";
import { DATABASES, type DatabaseId, type Outage, prepareOutage } from "./databases.ts";
import type { OutageFault, OutageSeries } from "./record.ts";
import type { Subject } from "./workloads.ts";

export interface Pass {
  readonly stack: StackFile;
  readonly startWorker: StartWorker;
  readonly database: DatabaseId;
  readonly fault: OutageFault;
  readonly warmUpWrites: number;
  readonly beforeMs: number;
  readonly faultMs: number;
  /** Counted from when the database is back. */
  readonly afterMs: number;
  readonly seed: number;
  readonly signal: AbortSignal;
}

interface RunningSubject extends Subject {
  readonly url: string;
  readonly caller: Caller;
}

const SAMPLE_INTERVAL_MS = 1_000;

export async function measurePass(
  subjects: readonly Subject[],
  pass: Pass,
): Promise<OutageSeries[]> {
  const { stack, startWorker, seed, warmUpWrites } = pass;
  const ended = new AbortController();
  const signal = AbortSignal.any([pass.signal, ended.signal]);
  // Every call in flight listens to it.
  setMaxListeners(0, signal);
  const starting = subjects.map(async (subject) => {
    const { bindings = {} } = subject;
    const options = { entry: "outage", isolates: 1, delayMs: 0, bindings } as const;
    return { subject, worker: await startFarWorker(startWorker, options) };
  });
  try {
    const running = (await Promise.all(starting)).map(({ subject, worker: { url } }) => ({
      ...subject,
      url,
      caller: new Caller(subject, { url, key: stack.key, seed, signal }),
    }));
    await Promise.all(running.map(({ caller }) => caller.warmUp(warmUpWrites)));
    return await callDuringOutage(running, { ...pass, signal });
  } finally {
    ended.abort();
    await Promise.allSettled(starting.map(async (one) => (await one).worker.stop()));
  }
}

async function callDuringOutage(
  subjects: readonly RunningSubject[],
  pass: Pass,
): Promise<OutageSeries[]> {
  const { name: database, perSecond } = DATABASES[pass.database];
  const outage = await prepareOutage({ ...pass, workerUrls: subjects.map(({ url }) => url) });
  // The lab is its own generator here, and the stack and the Workers are its descendants.
  const ownProcesses = { labPid: process.pid, generatorPid: process.pid, stack: null };
  const sampler = await startSampler(() => ownProcesses, SAMPLE_INTERVAL_MS);
  const startMs = performance.now();
  let isOver = false;
  const failing = runOutage(outage, pass).finally(() => {
    isOver = true;
    return sampler.stop();
  });
  const calling = subjects.map(async (subject, turn) => {
    // The subjects take turns within each interval, instead of all calling at the same moment.
    const firstMs = startMs + (turn / subjects.length) * (1_000 / perSecond);
    const schedule = { startMs: firstMs, perSecond, hasMore: () => !isOver };
    return { ...subject, firstMs, timings: await subject.caller.measure(schedule) };
  });
  const [{ beganMs, endedMs }, called] = await Promise.all([failing, Promise.all(calling)]);
  const common = {
    fault: pass.fault,
    database,
    perSecond,
    hasOccurred: await outage.hasOccurred(),
    otherProgramsShare: otherProgramsShare(sampler.resources(0), [{ fromMs: 0, toMs: Date.now() }]),
  };
  const series: OutageSeries[] = [];
  for (const { pattern, variant, caller, firstMs, timings } of called) {
    series.push({
      pattern,
      ...(variant && { variant }),
      ...common,
      faultStartMs: Math.round(beganMs - firstMs),
      faultEndMs: Math.round(endedMs - firstMs),
      ...timings,
      ...(await caller.readBack()),
    });
  }
  pass.signal.throwIfAborted();
  return series;
}

async function runOutage(outage: Outage, { beforeMs, afterMs, signal }: Pass) {
  await sleep(beforeMs, undefined, { signal });
  const beganMs = performance.now();
  await outage.run();
  const endedMs = performance.now();
  await sleep(afterMs, undefined, { signal });
  return { beganMs, endedMs };
}
