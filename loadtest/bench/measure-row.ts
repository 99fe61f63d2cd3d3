/**
 * @module
 * Measures one row: the Worker and its baseline get the same load in turns, on the same machine and with the same stores.
 * Each process is warmed up first, because V8 optimizes code only after it has run for a while.
 */

import { throwIfStopped } from "../../local/command/stop-signals.ts";
import type { StackFile } from "../../local/stack-file.ts";
import type { HostedWorker } from "../../local/supervisor/worker/hosted-worker.ts";
import type { Estimate } from "../numbers/interval.ts";
import { processReader } from "../send/sampler/processes.ts";
import { countedBetween, readStoreCounters } from "../send/stack/store-counters.ts";
import type { BenchWorkers } from "./bench-workers.ts";
import type { LoadClient } from "./load-client.ts";
import type { LoadOrder, LoadResult } from "./load-process.ts";
import {
  isPatternFirst,
  type Judgement,
  judgeRatio,
  type Pair,
  pairedRatio,
  RATIO_MIN,
} from "./ratio.ts";
import { type BenchCaller, BenchError, type BenchRow } from "./row.ts";

export const CONNECTIONS = 16;
/** V8 needs some ten thousand requests until all frequent code is optimized. Only the time after that is measured. */
const WARMUP_SECONDS = 10;
/** The load generator has one thread. From this part of a CPU on it counts as the bottleneck. */
const GENERATOR_SHARE_MAX = 0.8;
/** How many store requests background work may add to each request. */
const REQUESTS_BEYOND_MAX = 0.05;

export interface BenchContext {
  readonly stack: StackFile;
  readonly sides: BenchWorkers;
  readonly loads: LoadClient;
  readonly runId: string;
  readonly pairs: number;
  readonly seconds: number;
  readonly say: (line: string) => void;
  /** Aborting throws `RunStoppedError` before the next load. */
  readonly signal: AbortSignal;
}

export interface RowResult {
  readonly id: string;
  readonly title: string;
  readonly ratio: Estimate;
  readonly judgement: Judgement;
  readonly ratioMin: number;
  /** Requests per second, over all pairs. */
  readonly pattern: number;
  readonly baseline: number;
  readonly requestsPinned: number;
  /** Store requests per operation, as counted by the stores; `null` if unknown. */
  readonly requestsCounted: number | null;
  /** CPU time of workerd per request, in microseconds. */
  readonly patternCpuUs: number;
  readonly baselineCpuUs: number;
  /** The highest part of a CPU that the load generator used. */
  readonly generatorShare: number;
  /** Why the row is invalid; `null`: it is valid. */
  readonly fault: string | null;
}

export async function measureRow(row: BenchRow, context: BenchContext): Promise<RowResult> {
  const { sides, stack, pairs, seconds, say, runId } = context;
  const obtained: (readonly string[])[] = [];
  for (const worker of sides.workers) {
    await row.prepare?.(caller(stack, worker), runId);
    obtained.push(await obtainedFrom(row, context, worker));
  }
  const sidesOf = (hosts: readonly HostedWorker[], name: LoadOrder["side"]) =>
    hosts.map((host, place) =>
      side(row, context, { host, name, obtained: turnOf(obtained, place) }),
    );
  const pattern = sidesOf(row.twinRequest ? sides.baselines : sides.workers, "pattern");
  const baseline = sidesOf(sides.baselines, "baseline");
  for (const each of [...pattern, ...baseline]) await each.run(WARMUP_SECONDS);
  const requestsCounted = await countStoreRequests(stack, () =>
    turnOf(pattern, 0).run(WARMUP_SECONDS),
  );
  for (const each of [...pattern, ...baseline]) each.forget();
  const measured: Pair[] = [];
  for (let place = 0; place < pairs; place += 1) {
    const [mine, bare] = [
      turnOf(pattern, place),
      turnOf(baseline, opponentOf(place, baseline.length)),
    ];
    const [first, second] = isPatternFirst(place) ? [mine, bare] : [bare, mine];
    const [a, b] = [(await first.run(seconds)).perSecond, (await second.run(seconds)).perSecond];
    measured.push(
      isPatternFirst(place) ? { pattern: a, baseline: b } : { pattern: b, baseline: a },
    );
    say(`  ${row.id}: pair ${place + 1} of ${pairs}, ${Math.round(a)} and ${Math.round(b)} req/s`);
  }
  const ratio = pairedRatio(measured);
  return {
    id: row.id,
    title: row.title,
    ratio,
    judgement: judgeRatio(ratio, row.ratioMin),
    ratioMin: row.ratioMin ?? RATIO_MIN,
    pattern: throughput(pattern),
    baseline: throughput(baseline),
    requestsPinned: row.storeRequests,
    requestsCounted,
    patternCpuUs: cpuUs(pattern),
    baselineCpuUs: cpuUs(baseline),
    generatorShare: Math.max(...[...pattern, ...baseline].map((each) => each.generatorShare())),
    fault:
      firstFault([...pattern, ...baseline]) ?? requestsFault(row.storeRequests, requestsCounted),
  };
}

/** The processes of a side take turns, pair by pair. */
export function turnOf<Each>(all: readonly Each[], place: number): Each {
  const each = all[place % all.length];
  if (each === undefined) throw new RangeError("a side of the bench has no process");
  return each;
}

/** Chooses the other process so that over all pairs each process of one side is compared with each of the other. */
export function opponentOf(place: number, processes: number): number {
  return place + Math.floor(place / processes);
}

type Side = ReturnType<typeof side>;

function sum(sides: readonly Side[], value: (side: Side) => number): number {
  return sides.reduce((total, each) => total + value(each), 0);
}

function throughput(sides: readonly Side[]): number {
  return (sum(sides, (each) => each.answered()) / sum(sides, (each) => each.durationMs())) * 1_000;
}

function cpuUs(sides: readonly Side[]): number {
  return (sum(sides, (each) => each.cpuMs()) * 1_000) / sum(sides, (each) => each.answered());
}

function firstFault(sides: readonly Side[]): string | null {
  return sides.map((each) => each.fault()).find((fault) => fault !== null) ?? null;
}

/** If a row makes more store requests than it declares, its baseline is not comparable. */
export function requestsFault(pinned: number, counted: number | null): string | null {
  return counted !== null && counted > pinned + REQUESTS_BEYOND_MAX
    ? `it made ${counted.toFixed(3)} store requests for each request; allowed: ${pinned}`
    : null;
}

interface SideOptions {
  readonly host: HostedWorker;
  readonly name: LoadOrder["side"];
  readonly obtained: readonly string[];
}

interface Rate {
  readonly answered: number;
  readonly perSecond: number;
}

/** One process under load, with the results of its loads. */
function side(
  row: BenchRow,
  context: BenchContext,
  { host: { url: origin, workerPid: pid }, name, obtained }: SideOptions,
) {
  const { stack, loads, runId, signal } = context;
  const reader = processReader();
  const cpuMsOf = async () => (await reader.some([pid]))[0]?.cpuMs ?? 0;
  let results: (LoadResult & { readonly workerCpuMs: number })[] = [];
  const total = (value: (result: (typeof results)[number]) => number) =>
    results.reduce((sum, result) => sum + value(result), 0);
  return {
    /** Sends the load and returns the rate of answers. */
    async run(seconds: number): Promise<Rate> {
      throwIfStopped(signal);
      const before = await cpuMsOf();
      const order = { rowId: row.id, origin, key: stack.key, runId, seconds, side: name, obtained };
      const connections = row.connections ?? CONNECTIONS;
      const result = await loads.run({ ...order, connections });
      results.push({ ...result, workerCpuMs: (await cpuMsOf()) - before });
      const { answered, durationMs } = result;
      return { answered, perSecond: (answered / durationMs) * 1_000 };
    },
    /** Drops the results of the warm-up, except failures. */
    forget() {
      results = results.filter((result) => result.failed > 0);
    },
    answered: () => total((one) => one.answered),
    durationMs: () => total((one) => one.durationMs),
    cpuMs: () => total((one) => one.workerCpuMs),
    generatorShare: () => Math.max(0, ...results.map((one) => one.cpuMs / one.durationMs)),
    fault(): string | null {
      const failed = results.find((result) => result.failed > 0);
      if (failed)
        return `${failed.failed} of ${failed.answered} requests failed: ${failed.failure}`;
      const busiest = Math.max(...results.map((one) => one.cpuMs / one.durationMs));
      return busiest > GENERATOR_SHARE_MAX
        ? `the load generator was the bottleneck: it used ${Math.round(busiest * 100)} % of a CPU`
        : null;
    },
  };
}

/** Returns the values that the requests to a Worker and its baseline need. */
export async function obtainedFrom(
  row: BenchRow,
  { stack, runId }: BenchContext,
  worker: HostedWorker,
): Promise<readonly string[]> {
  return (await row.obtain?.(caller(stack, worker), runId)) ?? [];
}

const ANSWER_WITHIN_MS = 30_000;

export const caller =
  ({ key }: Pick<StackFile, "key">, { url }: Pick<HostedWorker, "url">): BenchCaller =>
  async ({ method, path, headers, body }) => {
    const response = await fetch(url + path, {
      method,
      headers: { ...headers, ...callerHeaders(headers, { url, key }) },
      ...(body === undefined ? {} : { body }),
      signal: AbortSignal.timeout(ANSWER_WITHIN_MS),
    }).catch((error: unknown) => {
      throw new BenchError(`The Worker did not answer ${method} ${path}: ${error}`);
    });
    const cookie = response.headers.getSetCookie()[0]?.split(";")[0];
    const reply = { status: response.status, text: await response.text() };
    return cookie === undefined ? reply : { ...reply, cookie };
  };

/** A call with a cookie is sent as by a browser, any other as by a backend. */
function callerHeaders(
  headers: Readonly<Record<string, string>> | undefined,
  { url, key }: Pick<StackFile, "url" | "key">,
): Readonly<Record<string, string>> {
  return headers?.["cookie"] ? { Origin: url } : { Authorization: `Bearer ${key}` };
}

/** Returns the number of store requests per answered request, from the counters of the stores. */
async function countStoreRequests(
  stack: StackFile,
  load: () => Promise<Rate>,
): Promise<number | null> {
  const before = await readStoreCounters(stack);
  const { answered } = await load();
  const counted = countedBetween(before, await readStoreCounters(stack));
  if (counted === null) return null;
  return counted.reduce((sum, store) => sum + store.requests, 0) / answered;
}
