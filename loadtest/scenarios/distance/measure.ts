/** @module Measures each pattern's reads and writes near its stores, and then far from them, in the same Worker. */
import type { DiscoveredJourney } from "../../plan/discover.ts";
import {
  COMMON_WORKLOAD,
  COMMON_WORKLOAD_PATTERNS,
  COMMON_WORKLOAD_VARIABLE,
} from "../../protocol/common-workload.ts";
import type { RequestRecord } from "../../protocol/k6-output.ts";
import { LoadFailedError } from "../../runner/generators/generator.ts";
import { interleave } from "../../runner/interleaving/interleave.ts";
import type { FinishedSession } from "../../runner/run-session.ts";
import { type OwnStack, startOwnStack } from "../../runner/stack/own-stack.ts";
import { createOwnTarget, type Target } from "../../runner/target.ts";
import { timeText } from "../../statistics/format.ts";
import { DISTANCE_MS, type FarWorker, startFarWorker } from "../far-worker.ts";
import type { ScenarioContext } from "../scenario.ts";
import { distanceLoads, LOAD_SIZES, type LoadSizes, selectMeasured } from "./loads.ts";
import type { DistanceRecord, PatternRecord, RequestColumns } from "./record.ts";
import { computeDistanceResults, type DistanceResult, type Times } from "./results.ts";
import { findDelayDoubts, findFarFailures } from "./validity.ts";

interface DistanceOptions {
  readonly sizes?: LoadSizes;
  /** The folder of the stack. Default: the lab's. */
  readonly dataDir?: string;
}

/** What one pattern's session delivered. */
interface Measured {
  readonly journey: DiscoveredJourney;
  readonly result: FinishedSession | LoadFailedError | undefined;
  readonly usage: PatternRecord["usage"];
}

export async function measureDistance(
  context: ScenarioContext,
  { sizes = LOAD_SIZES, ...location }: DistanceOptions = {},
): Promise<DistanceRecord> {
  await using stack = await startOwnStack(() => {}, context.signal, {
    ...location,
    isEmptied: true,
  });
  await using worker = await startFarWorker(stack.startWorker, {
    entry: "service",
    isolates: 1,
    delayMs: 0,
  });
  const measured = await runSessions(context, { stack, worker, sizes });
  const record = toRecord(measured, sizes, await worker.delayedCalls());
  for (const result of computeDistanceResults(record)) context.log(describeResult(result));
  return record;
}

async function runSessions(
  { journeys: ownJourneys, generator, runId, seed, signal }: ScenarioContext,
  { stack, worker, sizes }: { stack: OwnStack; worker: FarWorker; sizes: LoadSizes },
): Promise<Measured[]> {
  const journeys = ownJourneys.map(withCommonWorkload);
  const target: Target = {
    ...createOwnTarget(stack),
    url: worker.url,
    // The sampler must count this Worker's CPU time as ours.
    stack: () => ({ ...stack.stack(), worker: { pid: worker.workerPid } }),
  };
  const moveAway = () => worker.setDelay(DISTANCE_MS);
  const sendLoads = distanceLoads(sizes, { stack: stack.stack(), moveAway });
  const usages: PatternRecord["usage"][] = [];
  const results = await interleave({
    target,
    group: "distance",
    seed,
    reference: null,
    patterns: journeys.map((journey, at) => ({
      generator,
      journey,
      seed,
      signal,
      runId: `${runId}-${at}`,
      repeat: 0,
      async drive(send) {
        usages[at] = await sendLoads(send);
      },
      onProgress() {},
    })),
  });
  return journeys.map((journey, at) => ({
    journey,
    result: results[at],
    usage: usages[at] ?? { requests: 0, stores: null },
  }));
}

function withCommonWorkload(journey: DiscoveredJourney): DiscoveredJourney {
  const { meta, env } = journey;
  if (!COMMON_WORKLOAD_PATTERNS.includes(meta.pattern)) return journey;
  const operations = meta.operations
    .map((operation, at) => ({ ...operation, share: COMMON_WORKLOAD.shares[at] ?? 0 }))
    .filter(({ share }) => share > 0);
  return {
    ...journey,
    meta: { ...meta, operations },
    env: { ...env, [COMMON_WORKLOAD_VARIABLE]: "true" },
  };
}

function toRecord(
  measured: readonly Measured[],
  sizes: LoadSizes,
  delayedCalls: Readonly<Record<string, number>>,
): DistanceRecord {
  const record: DistanceRecord = { failures: [], doubts: [], delayMs: DISTANCE_MS, patterns: [] };
  const disturbances: string[] = [];
  const sent = measured.map(({ result }) => (result && "records" in result ? result.records : []));
  const selected = selectMeasured(sent, sizes);
  for (const [at, { journey, result, usage }] of measured.entries()) {
    const { pattern, operations } = journey.meta;
    const { near = [], far = [] } = selected[at] ?? {};
    const patternRecord: PatternRecord = {
      pattern,
      isCommonWorkload: COMMON_WORKLOAD_PATTERNS.includes(pattern),
      operations: operations.map(({ id, label, kind, share }) => ({ id, label, kind, share })),
      near: toColumns(near),
      far: toColumns(far),
      delayedCalls: delayedCalls[pattern] ?? 0,
      usage,
    };
    const verdict = sessionVerdict(result);
    const failures = [...verdict.failures, ...findFarFailures(far)];
    const doubts = [...verdict.doubts, ...findDelayDoubts(patternRecord, DISTANCE_MS)];
    record.patterns.push(patternRecord);
    record.failures.push(...failures.map((reason) => ({ pattern, reason })));
    record.doubts.push(...doubts.map((doubt) => `${pattern}: ${doubt}`));
    disturbances.push(...(verdict.disturbances ?? []).map((doubt) => `${pattern}: ${doubt}`));
  }
  return { ...record, disturbances };
}

/** The generator's message is not stored, because it may contain a path or an address. */
function sessionVerdict(
  result: Measured["result"],
): Pick<FinishedSession["session"], "failures" | "doubts" | "disturbances"> {
  if (result !== undefined && !(result instanceof LoadFailedError)) return result.session;
  return result?.isRejected
    ? { failures: ["it rejected the first requests, so no load could be sent"], doubts: [] }
    : { failures: [], doubts: ["the load generator ended early"] };
}

/**
 * Leaves out errors, and the 429s that a limiter serves from memory. Most callers in the rate-limiting journey are over
 * their limit, unlike in real traffic.
 */
function toColumns(requests: readonly RequestRecord[]): RequestColumns {
  const served = requests.filter(({ error, status }) => error === null && status !== 429);
  return {
    durationUs: served.map(({ durationUs }) => durationUs),
    operation: served.map(({ operation }) => operation),
    roundTrips: served.map(({ trips, objectTrips }) => Math.max(0, trips) + objectTrips),
  };
}

function describeResult({ pattern, near, far, isMachineBusy }: DistanceResult): string {
  const describe = (name: string, key: keyof Times) => {
    const [nearMs, farMs] = [near[key], far[key]];
    return nearMs && farMs
      ? `${name} ${timeText(nearMs.value)} near, ${timeText(farMs.value)} far`
      : [];
  };
  const times = [describe("reads", "readMs"), describe("writes", "writeMs")].flat();
  return `  ${pattern.padEnd(20)} ${times.join("   ")}${isMachineBusy ? " (busy machine)" : ""}`;
}
