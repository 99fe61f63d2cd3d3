/**
 * @module
 * Runs one session: sets up a journey, sends its loads in sequence, verifies the stored data, and validates the
 * results. CPU and memory are sampled during the loads.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { RunStoppedError, throwIfStopped } from "../../local/command-support/stop-signals.ts";
import { checkConsistency, type TimelinePage } from "../checks/check-consistency.ts";
import { checkEvidence } from "../checks/check-evidence.ts";
import { checkResponses, findDisturbances, findDoubts } from "../checks/check-session.ts";
import type { DiscoveredJourney } from "../plan/discover.ts";
import { type LoadSpec, type SendLoad, toSchedule } from "../plan/plan.ts";
import type { Output, RequestRecord } from "../protocol/k6-output.ts";
import { isRejection } from "../protocol/rejections.ts";
import { toColumns } from "../run-file/requests.ts";
import {
  CUT_SHORT,
  type Load,
  type Resources,
  type Session,
  testsOverload,
} from "../run-file/schema.ts";
import { callersText } from "../statistics/format.ts";
import { mean } from "../statistics/quantile.ts";
import {
  type Generator,
  HangError,
  LoadFailedError,
  type Script,
  type TaskRunner,
} from "./generators/generator.ts";
import { BlockedError } from "./generators/stop-on-refusal.ts";
import type { Turn } from "./interleaving/seat.ts";
import { getStackPids } from "./sampler/roles.ts";
import { startSampler } from "./sampler/sampler.ts";
import { diffStoreCounters, readStoreCounters } from "./stack/store-counters.ts";
import type { Target } from "./target.ts";

/** The time to wait after the last response, so that the store counters include the service's background work. */
const SETTLE_MS = 250;
/** Time allowed for deleting the data. A deployment may be far away. */
const CLEAN_UP_TIMEOUT_MS = { local: 60_000, remote: 1_800_000 } as const;

export interface SessionOptions extends Script {
  readonly generator: Generator;
  readonly journey: DiscoveredJourney;
  readonly target: Target;
  readonly repeat: number;
  readonly isFreshProcess: boolean;
  /**
   * Sends the loads. Each call of `send` resolves with that load's results, so that the next load can depend on them.
   */
  readonly drive: (send: SendLoad) => Promise<void>;
  /** Called with the number of responses received so far in the current load. */
  readonly onProgress: (done: number, spec: LoadSpec) => void;
  /** Called as soon as a response is wrong, or the generator has a warning. */
  readonly onNote?: (text: string) => void;
  /** Aborting stops the loads, deletes the data, and throws `RunStoppedError`. */
  readonly signal: AbortSignal;
  /** Given if the session's `response` load is interleaved with those of other sessions. */
  readonly turnTaking?: TurnTaking;
  /** Given if the session shares the machine with others, so that the caller samples all of them. */
  readonly sampling?: SharedSampling;
}

interface TurnTaking {
  readonly url: string;
  readonly group: string;
  /** Filled in while the load is sent. */
  readonly turns: readonly Turn[];
}

interface SharedSampling {
  onStart(generatorPid: number): void;
  /** @param startMs the start of the session's first load */
  resources(startMs: number): Promise<Resources>;
}

export interface FinishedSession {
  readonly session: Session;
  /** All requests, including those of the warm-up. */
  readonly records: readonly RequestRecord[];
  readonly pages: readonly TimelinePage[];
}

/** @throws LoadFailedError, RunStoppedError */
export async function runSession(options: SessionOptions): Promise<FinishedSession> {
  const { signal, target } = options;
  throwIfStopped(signal);
  // The lab's own stack needs no clean-up, because it is emptied before each run.
  let needsCleanUp = target.restartWorker === null;
  const tasks = options.generator.open(options);
  let setupOutput: Output | null = null;
  const cleanUp = async () => {
    if (!needsCleanUp || setupOutput === null) return;
    const task = { kind: "clean-up", obtained: setupOutput.obtained } as const;
    const timeout = AbortSignal.timeout(CLEAN_UP_TIMEOUT_MS[target.kind]);
    needsCleanUp = (await tasks.run(task, { signal: timeout }).catch(nullIfLoadFailed)) === null;
    if (needsCleanUp) options.onNote?.("some of its data could not be deleted");
  };
  try {
    // Do not interrupt the setup if its data must be cleaned up, or it would leave untracked data behind.
    setupOutput = await tasks.run({ kind: "setup", obtained: [] }, needsCleanUp ? {} : { signal });
    return await measure(options, tasks, setupOutput).finally(cleanUp);
  } catch (error) {
    if (!signal.aborted) throw error;
    throw needsCleanUp
      ? new RunStoppedError("The run was stopped. Some of its data could not be deleted.")
      : new RunStoppedError();
  } finally {
    tasks.close();
  }
}

function nullIfLoadFailed(error: unknown): null {
  if (error instanceof LoadFailedError && !(error instanceof HangError)) return null;
  throw error;
}

const indexesOf = (records: readonly RequestRecord[]) => records.map(({ index }) => index);

async function measure(
  options: SessionOptions,
  tasks: TaskRunner,
  setupOutput: Output,
): Promise<FinishedSession> {
  const { journey, repeat, isFreshProcess, signal } = options;
  const { obtained } = setupOutput;
  const { loads, outputs, unknown, gaps, resources, stores } = await sendLoads(
    options,
    tasks,
    obtained,
  );
  const records = outputs.flatMap((output) => output.records);
  const task = { kind: "verify", obtained, indexes: indexesOf(records), unknown } as const;
  let isBlocked = false;
  const verifyOutput = await tasks.run(task, { signal }).catch((error: unknown) => {
    isBlocked = error instanceof BlockedError;
    return nullIfLoadFailed(error);
  });
  throwIfStopped(signal);
  const asides = [...setupOutput.asides, ...(verifyOutput?.asides ?? [])];
  const history = checkConsistency({ records, asides, unknown }, journey.meta, repeat);
  const storedDataFindings = verifyOutput?.findings ?? [];
  const { failures, inconclusive } = checkResponses({
    records,
    unknown,
    // A load that was cut short may have too few requests for an error rate.
    loads: isBlocked ? [] : loads,
    findings: storedDataFindings,
    history: history.findings,
    operations: journey.meta.operations,
  });
  const findings = [...storedDataFindings, ...history.findings];
  const doubts = findDoubts({
    loads,
    findings,
    resources,
    gaps,
    isComplete: verifyOutput !== null,
  });
  const coverage = checkEvidence(journey.meta.evidence, {
    records,
    loads,
    counts: verifyOutput?.counts ?? {},
  });
  const measured = loads.reduce((sum, { requests }) => sum + requests.endStepMs.length, 0);
  const session: Session = {
    pattern: journey.meta.pattern,
    repeat,
    isFreshProcess,
    warmupRequests: records.length - measured,
    loads,
    cost: costByOperation(records),
    stores,
    findings,
    evidence: coverage.evidence,
    resources,
    failures,
    doubts: isBlocked ? [CUT_SHORT] : [...doubts, ...inconclusive, ...coverage.doubts],
    disturbances: isBlocked ? [] : findDisturbances({ loads, resources }),
  };
  return { session, records, pages: history.pages };
}

async function sendLoads(options: SessionOptions, tasks: TaskRunner, obtained: readonly string[]) {
  const { target, signal, drive, onProgress, onNote, turnTaking, sampling } = options;
  const stack = target.stack();
  const loads: Load[] = [];
  const outputs: Output[] = [];
  const gaps: string[] = [];
  const expectedRejections: RequestRecord[][] = [];
  let first = 0;
  let generatorPid: number | null = null;
  const onStart = (pid: number) => {
    generatorPid = pid;
    sampling?.onStart(pid);
  };
  const send: SendLoad = async (spec) => {
    throwIfStopped(signal);
    onProgress(0, spec);
    const turns = spec.kind === "response" ? turnTaking : undefined;
    const schedule = {
      ...toSchedule(spec, first, target.kind),
      ...(turns && { turnUrl: turns.url }),
    };
    const task = { kind: "load", obtained, load: schedule } as const;
    let done = 0;
    const onOutput = ({ records, notes }: Output) => {
      done += records.length;
      onProgress(done, spec);
      for (const note of notes) onNote?.(note);
    };
    const output = await tasks.run(task, { signal, onStart, onOutput });
    first += spec.requests;
    outputs.push(output);
    if (target.kind === "remote" || testsOverload(spec))
      expectedRejections.push(output.records.filter(isRejection));
    gaps.push(...findGaps(spec, output.records.length));
    const load = turns ? toSlicedLoad(spec, output.records, turns) : toLoad(spec, output.records);
    if (spec.kind !== "warm-up") loads.push(load);
    return load;
  };
  const sampleAlone = async () => {
    const countStores = async () => stack && readStoreCounters(stack);
    const before = await countStores();
    const knownProcesses = { labPid: process.pid, stack: stack && getStackPids(stack) };
    const sampler = await startSampler(() => ({ ...knownProcesses, generatorPid }));
    await drive(send).finally(sampler.stop);
    await sleep(SETTLE_MS);
    const resources = sampler.resources(loads[0]?.startMs ?? Date.now());
    return { resources, stores: diffStoreCounters(before, await countStores()) };
  };
  const { resources, stores } = await (sampling === undefined
    ? sampleAlone()
    : drive(send).then(async () => ({
        resources: await sampling.resources(loads[0]?.startMs ?? 0),
        stores: null,
      })));
  // The processes of an unknown local service cannot be distinguished from other programs.
  if (target.kind === "local" && stack === null) resources.machineCpuMs = null;
  const zeroMs = loads[0]?.startMs ?? 0;
  return {
    outputs,
    unknown: indexesOf(expectedRejections.flat()),
    gaps,
    resources,
    stores,
    loads: loads.map((load) => ({ ...load, startMs: load.startMs - zeroMs })),
  };
}

/**
 * Reports a `response` or `steady` load that did not send all its requests. Other loads are expected to end at their
 * time limit.
 */
function findGaps({ kind, callers, requests }: LoadSpec, sent: number): string[] {
  if (sent >= requests || (kind !== "response" && kind !== "steady")) return [];
  const load = kind === "steady" ? "a constant rate" : callersText(callers);
  return [`only ${sent} of ${requests} requests were sent in time (${load})`];
}

/** Builds the stored form of an interleaved load, on a clock that starts at 0 and runs only during its turns. */
function toSlicedLoad(
  spec: LoadSpec,
  records: readonly RequestRecord[],
  { turns, group }: TurnTaking,
): Load {
  let [sent, clockMs] = [0, 0];
  const shifted = turns.flatMap(({ startMs, endMs, requests }) => {
    const slice = records
      .slice(sent, sent + requests)
      .map((record) => ({ ...record, startMs: record.startMs - startMs + clockMs }));
    sent += requests;
    clockMs += endMs - startMs;
    return slice;
  });
  const slices = { group, requests: turns.map(({ requests }) => requests) };
  return { ...toLoad(spec, shifted, 0), slices };
}

/** Builds the stored form of a load. By default, its `startMs` is the Unix time at which its first request started. */
function toLoad(
  spec: LoadSpec,
  records: readonly RequestRecord[],
  startMs = records.reduce((first, record) => Math.min(first, record.startMs), Date.now()),
): Load {
  const { kind, callers, tiers = [], perSecond = null, part = null, forMs = null } = spec;
  const ended = records.map((record) => ({
    ...record,
    endMs: record.startMs + record.elapsedMs - startMs,
  }));
  return {
    kind: kind === "warm-up" ? "capacity" : kind,
    tier: tiers.at(-1) ?? null,
    ...(tiers.length > 1 ? { firstTiers: tiers.slice(0, -1) } : {}),
    callers,
    perSecond,
    part,
    plannedMs: forMs,
    startMs,
    ...(kind === "response" ? { roundTrips: meanRoundTrips(records) } : {}),
    requests: toColumns(ended),
  };
}

/**
 * Excludes 429s, which the limiter serves from memory. Most callers in the rate-limiting journey are over their limit,
 * unlike in real traffic.
 */
function meanRoundTrips(records: readonly RequestRecord[]): number | null {
  const counts = records
    .filter(({ trips, status }) => trips >= 0 && status !== 429)
    .map(({ trips, objectTrips }) => trips + objectTrips);
  return counts.length === 0 ? null : mean(counts);
}

function costByOperation(records: readonly RequestRecord[]): Session["cost"] {
  const sums = new Map<number, Session["cost"][number]>();
  for (const { operation, trips, storeRequests } of records) {
    if (trips < 0) continue;
    const sum = sums.get(operation) ?? { operation, replies: 0, trips: 0, requests: 0 };
    sums.set(operation, {
      operation,
      replies: sum.replies + 1,
      trips: sum.trips + trips,
      requests: sum.requests + storeRequests,
    });
  }
  return [...sums.values()].toSorted((a, b) => a.operation - b.operation);
}
