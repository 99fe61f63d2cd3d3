/**
 * @module
 * Counts what one operation of each pattern costs, on real stores and with the deployed Worker.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { getGlobalDispatcher } from "undici";
import { PATTERNS, type PatternId } from "../../shared/patterns.ts";
import { API_KEY, type CountedWorker, type Counts, startCountedWorker } from "./counted-worker.ts";
import { OPERATIONS, type Operation, type Send } from "./operations.ts";
import { sender } from "./send-operations.ts";

export interface OperationCounts extends Counts {
  readonly workerRequests: number;
}

/** By pattern, then by the name of the operation. */
export type Measured = Readonly<Record<string, Readonly<Record<string, OperationCounts>>>>;

/** The first calls fill caches, and send the scripts to Redis. */
const WARM_UPS = 3;
const SAMPLES = 7;
/** Work after a reply is done when nothing has changed for so long. */
const QUIET_MS = 50;

/** The patterns that work differently in a deployment without Redis. They are measured in both. */
const ALSO_WITHOUT_REDIS: readonly PatternId[] = ["distributed-lock", "rate-limiting"];

export async function measureOperations(): Promise<Measured> {
  const measured: Record<string, Record<string, OperationCounts>> = {};
  for (const hasRedis of [true, false]) {
    const worker = await startCountedWorker(hasRedis);
    try {
      for (const id of hasRedis ? PATTERNS.map(({ id }) => id) : ALSO_WITHOUT_REDIS) {
        for (const [name, counts] of Object.entries(await measurePattern(worker, id))) {
          measured[id] = { ...measured[id], [hasRedis ? name : `${name}, without Redis`]: counts };
        }
      }
    } finally {
      await worker.stop();
    }
  }
  return measured;
}

async function measurePattern(
  worker: CountedWorker,
  pattern: PatternId,
): Promise<Record<string, OperationCounts>> {
  let workerRequests = 0;
  const send = sender(getGlobalDispatcher(), { url: worker.url, key: API_KEY });
  const counted: Send = (call) => {
    workerRequests += 1;
    return send(call);
  };
  const counts = async () => ({ ...(await settled(worker)), workerRequests });
  const measured: Record<string, OperationCounts> = {};
  for (const operation of OPERATIONS[pattern](counted, "garden")) {
    if (operation.name === undefined) continue;
    await operation.prepare?.();
    for (let time = 0; time < WARM_UPS; time += 1) {
      await operation.before?.();
      await operation.run();
    }
    const samples = await samplesOf(operation, counts);
    // Objects look after their nodes now and then; the median is without that.
    measured[operation.name] = eachCount(
      (name) => median(samples.map((one) => one[name])) / (operation.atOnce ?? 1),
    );
  }
  return measured;
}

/** Ends early when most of all samples are the same, because the others could not change the median. */
async function samplesOf(
  { before, run }: Operation,
  counts: () => Promise<OperationCounts>,
): Promise<readonly OperationCounts[]> {
  const samples: OperationCounts[] = [];
  let last: OperationCounts | null = null;
  while (samples.length < SAMPLES) {
    await before?.();
    const start: OperationCounts = last === null || before ? await counts() : last;
    await run();
    const end = await counts();
    const sample = eachCount((name) => end[name] - start[name]);
    samples.push(sample);
    if (samples.filter((one) => isDeepStrictEqual(one, sample)).length > SAMPLES / 2) break;
    last = end;
  }
  return samples;
}

async function settled(worker: CountedWorker): Promise<Counts> {
  let last = await worker.counts();
  for (;;) {
    await sleep(QUIET_MS);
    const next = await worker.counts();
    if (isDeepStrictEqual(next, last)) return next;
    last = next;
  }
}

function eachCount(count: (name: keyof OperationCounts) => number): OperationCounts {
  return {
    workerRequests: count("workerRequests"),
    objectRequests: count("objectRequests"),
    rowsRead: count("rowsRead"),
    rowsWritten: count("rowsWritten"),
    redisRequests: count("redisRequests"),
    redisCommands: count("redisCommands"),
    sqlStatements: count("sqlStatements"),
  };
}

function median(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? 0;
}
