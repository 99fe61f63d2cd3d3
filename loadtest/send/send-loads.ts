/**
 * @module
 * Sends several loads of one journey, one after the other, with one process of k6, and samples CPU and memory meanwhile. Then
 * the journey verifies the stored data.
 */

import { RunStoppedError, throwIfStopped } from "../../local/command/stop-signals.ts";
import type { Observed } from "../judge/history.ts";
import { callersText } from "../numbers/format.ts";
import type { Finding, RequestRecord } from "../protocol/lines.ts";
import { toColumns } from "../run-file/requests.ts";
import type { Load, Resources } from "../run-file/schema.ts";
import { type CarriedOut, type Conductor, type OrderedLoad, startConductor } from "./conductor.ts";
import { type Generator, type GeneratorOptions, startGenerator } from "./generator.ts";
import { followOutput, type OutputFollower } from "./output.ts";
import type { KnownProcesses } from "./sampler/roles.ts";
import { type Sampler, startSampler } from "./sampler/sampler.ts";
import { countedBetween, readStoreCounters, type StoreCount } from "./stack/store-counters.ts";
import type { Target } from "./target.ts";

/** After the last reply the service may still have background work, which the stores should count. */
const REST_MS = 250;
/** k6 writes the line of a request after its answer. */
const LINES_WITHIN_MS = 10_000;
const LINES_POLL_MS = 10;

/** A load to be sent. Without a `kind` it is not measured, but its answers are verified. */
export interface WantedLoad extends OrderedLoad, Pick<Load, "tier" | "part"> {
  readonly kind: Load["kind"] | null;
}

export type SendLoad = (wanted: WantedLoad) => Promise<Load>;

export interface LoadsOptions extends Omit<GeneratorOptions, "conductor"> {
  /** Sends the loads. Each resolves with its numbers, so that the next one can depend on them. */
  readonly drive: (send: SendLoad) => Promise<void>;
  /** Called some times a second with the number of requests of the load in progress. */
  readonly onProgress: (done: number, wanted: WantedLoad) => void;
  /** Aborting stops k6, which then deletes its data, and throws `RunStoppedError`. */
  readonly signal: AbortSignal;
}

export interface SentLoads {
  /** Those with a `kind`. */
  readonly loads: readonly Load[];
  /** All requests, also of loads that were not measured. */
  readonly records: readonly RequestRecord[];
  readonly findings: readonly Finding[];
  /** Writes before the first load, and reads after the last one. */
  readonly asides: readonly Observed[];
  readonly resources: Resources;
  readonly stores: readonly StoreCount[] | null;
  /** Other output of k6 and the journey: descriptions of wrong answers, and warnings. */
  readonly notes: readonly string[];
  /** Whether k6 ended by itself, after the verification. */
  readonly isComplete: boolean;
  /** Requests that were sent but have no result, or that were planned but not sent. One sentence for each load. */
  readonly gaps: readonly string[];
}

/** k6 did not send the loads. The message contains its output. */
export class LoadFailedError extends Error {
  override readonly name = "LoadFailedError";

  /** Whether the service refused the setup. Otherwise k6 or the network may be at fault. */
  get isRefused(): boolean {
    return /Setup failed(?! at [^:\n]*: no_reply)/.test(this.message);
  }
}

export async function sendLoads(options: LoadsOptions): Promise<SentLoads> {
  throwIfStopped(options.signal);
  const conductor = await startConductor(options.target.restartWorker !== null);
  const generator = startGenerator({ ...options, conductor: conductor.url });
  const follower = followOutput(generator.outputPath);
  let isSetUp = false;
  const stop = () => {
    conductor.end(true);
    // An interrupted setup would leave its data. Its users end as soon as they ask for an order, and then the data is deleted.
    if (isSetUp) generator.interrupt();
  };
  options.signal.addEventListener("abort", stop, { once: true });
  void generator.exit.then(({ errors }) => {
    const said = [...follower.output.notes, errors].join("\n");
    conductor.abandon(new LoadFailedError(`k6 ended before the loads did. Its output:\n${said}`));
  });
  const sampler = await startSampler(knownProcesses(options.target, generator.pid));
  try {
    await conductor.ready(options.users);
    isSetUp = true;
    return await conduct(options, { conductor, generator, follower, sampler });
  } catch (error) {
    if (!options.signal.aborted) throw error;
    const { isKilled, isComplete } = await generator.exit;
    // k6 deletes nothing after a setup that failed. The lab's own stack is emptied anyway.
    const isLeft = isKilled || (!isSetUp && !isComplete);
    throw isLeft && options.target.restartWorker === null
      ? new RunStoppedError("The run was stopped. Some of its data could not be deleted.")
      : new RunStoppedError();
  } finally {
    options.signal.removeEventListener("abort", stop);
    follower.finish();
    generator.discard();
    conductor.close();
    await sampler.stop(Date.now());
  }
}

interface Running {
  readonly conductor: Conductor;
  readonly generator: Generator;
  readonly follower: OutputFollower;
  readonly sampler: Sampler;
}

async function conduct(
  { target, drive, onProgress }: LoadsOptions,
  { conductor, generator, follower, sampler }: Running,
): Promise<SentLoads> {
  const loads: Load[] = [];
  const gaps: string[] = [];
  let zeroMs: number | null = null;
  let seen = 0;
  const send: SendLoad = async (wanted) => {
    const progress = setInterval(
      () => onProgress(follower.output.records.length - seen, wanted),
      PROGRESS_MS,
    );
    try {
      const sent = await conductor.carryOut(wanted);
      const { startMs } = sent;
      const records = await recordsOf(follower, seen, sent);
      seen = follower.output.records.length;
      gaps.push(...gapsOf(wanted, sent, records.length));
      if (wanted.kind !== null) zeroMs ??= startMs;
      const load = measured({ ...wanted, kind: wanted.kind ?? "response" }, records, startMs);
      if (wanted.kind !== null) loads.push({ ...load, startMs: startMs - (zeroMs ?? startMs) });
      return load;
    } finally {
      clearInterval(progress);
    }
  };
  const before = await countStores(target);
  await drive(send);
  const resources = await sampler.stop(zeroMs ?? Date.now());
  await new Promise((resolve) => setTimeout(resolve, REST_MS));
  const after = await countStores(target);
  conductor.end(false);
  const { isComplete } = await generator.exit;
  follower.finish();
  return {
    ...follower.output,
    ...{ loads, gaps, isComplete },
    stores: countedBetween(before, after),
    // The service under test may be a process that the lab does not know. Then nobody can tell it from other programs.
    resources: isUnknown(target) ? { ...resources, machineCpuMs: null } : resources,
  };
}

const isUnknown = (target: Target): boolean => target.kind === "local" && target.stack() === null;

const PROGRESS_MS = 250;

const countStores = async (target: Target) => {
  const stack = target.stack();
  return stack === null ? null : readStoreCounters(stack);
};

/** The requests of a load. Some are missing if k6 does not write them in time. */
async function recordsOf(
  { output }: OutputFollower,
  from: number,
  { first, end, count }: CarriedOut,
): Promise<readonly RequestRecord[]> {
  const giveUpMs = Date.now() + LINES_WITHIN_MS;
  while (output.records.length < from + count && Date.now() < giveUpMs) {
    await new Promise((resolve) => setTimeout(resolve, LINES_POLL_MS));
  }
  return output.records.slice(from).filter(({ index }) => index >= first && index < end);
}

function gapsOf(
  { kind, callers, requests }: WantedLoad,
  { count, planned }: CarriedOut,
  recorded: number,
): string[] {
  const wanted = planned ?? (kind === "response" ? (requests ?? count) : count);
  const load = planned === null ? callersText(callers) : "a constant rate";
  return [
    ...(count < wanted ? [`only ${count} of ${wanted} requests were sent in time (${load})`] : []),
    ...(recorded < count ? [`only ${recorded} of ${count} requests have a result (${load})`] : []),
  ];
}

function measured(
  { requests: _, forMs, ...load }: WantedLoad & Pick<Load, "kind">,
  records: readonly RequestRecord[],
  loadStartMs: number,
): Load {
  const requests = toColumns(
    records.map(({ startMs, elapsedMs, durationUs, operation, status, error }) => ({
      endMs: Math.max(0, startMs + elapsedMs - loadStartMs),
      durationUs,
      operation,
      status,
      error,
    })),
  );
  // The time of a `response` load is only a bound.
  const plannedMs = load.kind === "response" ? null : forMs;
  return { ...load, plannedMs, startMs: 0, requests };
}

/** The processes of a measurement whose roles the lab knows. */
function knownProcesses(
  target: Target,
  generatorPid: number,
): KnownProcesses & { readonly generatorPid: number } {
  const stack = target.stack();
  const known = { labPid: process.pid, generatorPid };
  if (stack === null) return { ...known, stack: null };
  const { main, nodes, shards } = stack.redis;
  const pairs = shards.flatMap(({ primary, replicas }) => [primary, ...replicas]);
  return {
    ...known,
    stack: {
      supervisorPid: stack.pid,
      workerPid: stack.worker.pid,
      redis: [main, ...nodes, ...pairs].map(({ id, pid }) => ({ id, pid })),
    },
  };
}
