/**
 * @module
 * Counts what one operation of each pattern costs, using real stores and the production Worker.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { getGlobalDispatcher } from "undici";
import { createClient, type Kv } from "../../../shared/client/index.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import {
  type Counts,
  type CountsByPattern,
  type OperationCounts,
  STORE_SEND,
} from "../../cli/costs/recorded-counts.ts";
import { API_KEY, type MeteredWorker, startMeteredWorker } from "./counted-worker.ts";
import { COLD_START_PATH } from "./object-counters.ts";
import { OPERATIONS, type Operation, type Send } from "./operations.ts";
import { createSender } from "./send-operations.ts";

/** The first calls fill caches, and send the scripts to Redis. */
const WARM_UPS = 3;
const SAMPLES = 7;
/** Background work after a response is considered finished once the counts have been unchanged for this long. */
const SETTLE_MS = 50;

/** The deployments that are measured, each with the patterns whose cost it changes. */
const DEPLOYMENTS: readonly { databases: number; suffix: string; patterns: PatternId[] }[] = [
  { databases: 1, suffix: "", patterns: PATTERNS.map(({ id }) => id) },
  { databases: 3, suffix: ", three nodes", patterns: ["distributed-lock"] },
  { databases: 0, suffix: ", without Redis", patterns: ["distributed-lock", "rate-limiting"] },
];

export async function measureOperations(): Promise<CountsByPattern> {
  const measured: Record<string, CountsByPattern[string]> = {};
  // Each deployment has its own stores, and spends most of its time waiting for the counts to settle.
  for (const { id, name, counts } of (await Promise.all(DEPLOYMENTS.map(measureDeployment))).flat())
    measured[id] = { ...measured[id], [name]: counts };
  return measured;
}

async function measureDeployment({ databases, suffix, patterns }: (typeof DEPLOYMENTS)[number]) {
  const worker = await startMeteredWorker(databases);
  try {
    const warm = new Map<PatternId, Record<string, OperationCounts>>();
    for (const id of patterns) warm.set(id, await measurePattern(worker, id, "warm"));
    const rows = [];
    // Cold isolates come last, because each one later sends its metrics to a Durable Object.
    for (const [id, operations] of warm) {
      const cold = await measurePattern(worker, id, "cold");
      for (const [name, counts] of Object.entries(operations)) {
        // A store sends from its own isolate, which stays warm.
        const coldRedisCommands = name === STORE_SEND ? undefined : cold[name]?.redisCommands;
        rows.push({ id, name: `${name}${suffix}`, counts: { ...counts, coldRedisCommands } });
      }
    }
    return rows;
  } finally {
    await worker.stop();
  }
}

/** Methods of the library that do more than the plain requests of `operations.ts`. */
function libraryOperations(pattern: PatternId, kv: Kv): Operation[] {
  // Unlike a plain request, `kv.lock` also stores a request ID, so that a retry gets the same lease.
  const lock = () => kv.lock("invoices", () => undefined);
  if (pattern === "distributed-lock") return [{ id: "kv-lock", name: "kv.lock", run: lock }];
  if (pattern === "line-streams") {
    const prepare = () => kv.topic("orders", { partitions: 1, retentionMs: 86_400_000 }).send(1);
    const send = [{ topic: "orders", key: "ann", payload: 1 }];
    const run = () => kv.store("shop").batch([{ put: { key: "order", value: 1 } }], { send });
    return [{ id: "store-send", name: STORE_SEND, prepare, run }];
  }
  if (pattern !== "cache-aside") return [];
  const read = () => kv.cached("products", () => ["mug"], { ttlMs: 3_600_000 });
  const forget = () => kv.forget("products");
  return [
    { id: "cached-hit", name: "kv.cached, hit", run: read },
    { id: "cached-miss", name: "kv.cached, miss", before: forget, run: read },
    { id: "cached-forget", name: "kv.forget", before: read, run: forget },
  ];
}

async function measurePattern(
  worker: MeteredWorker,
  pattern: PatternId,
  isolate: "warm" | "cold",
): Promise<Record<string, OperationCounts>> {
  let workerRequests = 0;
  const send = createSender(getGlobalDispatcher(), { url: worker.url, key: API_KEY });
  const countingSend: Send = (call) => {
    workerRequests += 1;
    // A stalled machine can miss the default deadline.
    return send({ ...call, headers: { "kv-deadline-ms": "10000", ...call.headers } });
  };
  const kv = createClient({
    url: worker.url,
    key: API_KEY,
    fetch(...request) {
      workerRequests += 1;
      return fetch(...request);
    },
  });
  const operations = [
    ...libraryOperations(pattern, kv),
    ...OPERATIONS[pattern](countingSend, isolate),
  ];
  const counts = async () => ({ ...(await waitForStableCounts(worker)), workerRequests });
  const measured: Record<string, OperationCounts> = {};
  for (const operation of operations) {
    if (operation.name === undefined) continue;
    await operation.prepare?.();
    for (let time = 0; time < WARM_UPS; time += 1) {
      await operation.before?.();
      await operation.run();
    }
    const before = async () => {
      await operation.before?.();
      await fetch(`${worker.url}${COLD_START_PATH}`);
    };
    const samples = await collectSamples(
      isolate === "cold" ? { ...operation, before } : operation,
      counts,
    );
    // Durable Objects run occasional maintenance on their nodes. Taking the median leaves that out.
    measured[operation.name] = buildCounts(
      (name) => median(samples.map((one) => one[name])) / (operation.atOnce ?? 1),
    );
  }
  return measured;
}

/**
 * Samples an operation's counts. Stops early once a majority of `SAMPLES` are equal, because the rest could not change
 * the median.
 */
async function collectSamples(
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
    const sample = buildCounts((name) => end[name] - start[name]);
    samples.push(sample);
    if (samples.filter((one) => isDeepStrictEqual(one, sample)).length > SAMPLES / 2) break;
    last = end;
  }
  return samples;
}

async function waitForStableCounts(worker: MeteredWorker): Promise<Counts> {
  let last = await worker.counts();
  for (;;) {
    await sleep(SETTLE_MS);
    const next = await worker.counts();
    if (isDeepStrictEqual(next, last)) return next;
    last = next;
  }
}

export function buildCounts(count: (name: keyof OperationCounts) => number): OperationCounts {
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
