/**
 * @module
 * `npm run bench -- --store`: compares `kv.store` with a Durable Object that uses its own key-value storage. Each runs in
 * a workerd of its own, whose CPU time includes the calling Worker and all background work. To tell the object's
 * share from the caller's, the calls of `kv.store` are repeated without the library.
 */
import { mkdtempDisposable, readdir, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { throwIfStopped } from "../../local/command-support/stop-signals.ts";
import {
  type HostedWorker,
  hostWorker,
} from "../../local/stack/supervisor/worker/hosted-worker.ts";
import { markdownTable } from "../report/markdown-table.ts";
import { processReader } from "../runner/sampler/processes.ts";
import { median } from "../statistics/quantile.ts";
import { writeAppBundle } from "./app-bundle.ts";
import { BenchError } from "./compare-versions.ts";

export const BATCH_KEYS = 500;
const READ_PAUSE_MS = 50;
/** A workerd that uses at most this much CPU in the window has finished its background work. */
const IDLE_THRESHOLD = { cpuMs: 20, windowMs: 1_000 };

/** `width` calls run at a time. Writes come last, because reads expect the loaded values. */
const CALLS = [
  { title: "Read a key", call: "read", width: 1 },
  { title: "Read a missing key", call: "miss", width: 1 },
  { title: "Each of 20 parallel reads", call: "read", width: 20 },
  { title: "List 20 keys", call: "list", width: 1 },
  { title: "Write a key", call: "write", width: 1 },
  { title: "Each of 20 parallel writes", call: "write", width: 20 },
];

interface Calls {
  readonly keys: number;
  readonly count: number;
  readonly width?: number;
  readonly isDirect?: boolean;
}

export interface StoreComparison {
  /** A multiple of `BATCH_KEYS`. */
  readonly keys: number;
  /** Measured rounds, after one to warm up. */
  readonly rounds: number;
  /** A multiple of 20. */
  readonly callsPerRound: number;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

export interface Figure {
  readonly title: string;
  readonly unit: string;
  /** The measured values: for `kv.store`, for the plain Durable Object and, for a call, for our object by itself. */
  readonly values: readonly number[];
}

/** @throws BenchError if a call fails or returns a wrong result */
export async function compareStores(options: StoreComparison): Promise<readonly Figure[]> {
  await using temp = await mkdtempDisposable(join(tmpdir(), "store-comparison-"));
  const bundleDir = temp.path;
  await using workers = new AsyncDisposableStack();
  const subjects: StoreUnderTest[] = [];
  await writeAppBundle(bundleDir, {
    entry: "functions/bloom-sstable/test/comparison/index.ts",
    objects: { SSTABLE_STORE: "SstableStore", PLAIN_STORE: "PlainStore" },
  });
  for (const name of ["kv.store", "plain"]) {
    const persistDir = join(bundleDir, name);
    const worker = await hostWorker({ bundleDir, persistDir, bindings: { SUBJECT: name } });
    workers.use(worker);
    subjects.push(new StoreUnderTest({ name, worker, persistDir, signal: options.signal }));
  }
  return await measure(subjects, options);
}

export function comparisonTable(figures: readonly Figure[]): string {
  const rows = figures.map(({ title, unit, values: [ours = 0, plain = 0, object] }) => {
    const cell = (value: number) => `${Math.round(value).toLocaleString("en")} ${unit}`;
    const parts = object === undefined ? ["", ""] : [cell(object), cell(ours - object)];
    return [title, cell(ours), ...parts, cell(plain), (ours / plain).toFixed(1)];
  });
  const header = ["", "`kv.store`", "In the object", "In the caller", "Plain object", "Ratio"];
  return markdownTable(header, rows, (column) => column > 0);
}

async function measure(
  subjects: readonly StoreUnderTest[],
  options: StoreComparison,
): Promise<Figure[]> {
  const { keys, rounds, callsPerRound, log } = options;
  const loads = [];
  for (const subject of subjects) {
    log(`Loading ${keys} keys into ${subject.name}`);
    loads.push(await load(subject, keys));
  }
  const figures: Figure[] = [];
  for (const { title, call, width } of CALLS) {
    log(`Measuring: ${title}`);
    const samples = [...subjects, ...subjects.slice(0, 1)].map((subject, index) => ({
      subject,
      isDirect: index === subjects.length,
      callUs: [] as number[],
    }));
    for (let round = 0; round <= rounds; round += 1) {
      for (const { subject, isDirect, callUs } of samples) {
        const beforeMs = await subject.cpuMs();
        await subject.send(call, { keys, count: callsPerRound, width, isDirect });
        if (round > 0) callUs.push((1_000 * ((await subject.cpuMs()) - beforeMs)) / callsPerRound);
      }
    }
    figures.push({ title, unit: "µs", values: samples.map(({ callUs }) => median(callUs)) });
  }
  return [
    ...figures,
    { title: "Load, per key", unit: "µs", values: loads.map(({ keyUs }) => keyUs) },
    { title: "Slowest batch of the load", unit: "ms", values: loads.map(({ batchMs }) => batchMs) },
    { title: "Slowest read meanwhile", unit: "ms", values: loads.map(({ readMs }) => readMs) },
    { title: "Disk", unit: "MiB", values: await Promise.all(subjects.map((one) => one.diskMib())) },
  ];
}

/** Loads the keys. One writer awaits each batch, while one reader reads keys that have already been written. */
async function load(subject: StoreUnderTest, keys: number) {
  const beforeMs = await subject.cpuMs();
  // These two calls start the isolate and the Durable Object, so they are not timed.
  await subject.send("load", { keys: 0, count: BATCH_KEYS });
  await subject.send("read", { keys: BATCH_KEYS, count: 1 });
  let [loaded, batchMs, readMs] = [BATCH_KEYS, 0, 0];
  const write = async () => {
    for (; loaded < keys; loaded += BATCH_KEYS) {
      batchMs = Math.max(batchMs, await subject.send("load", { keys: loaded, count: BATCH_KEYS }));
    }
  };
  const read = async () => {
    for (; loaded < keys; await sleep(READ_PAUSE_MS)) {
      readMs = Math.max(readMs, await subject.send("read", { keys: loaded, count: 1 }));
    }
  };
  await Promise.all([write(), read()]);
  return { batchMs, readMs, keyUs: (1_000 * ((await subject.cpuMsOnceIdle()) - beforeMs)) / keys };
}

interface StoreUnderTestOptions {
  readonly name: string;
  readonly worker: HostedWorker;
  readonly persistDir: string;
  readonly signal: AbortSignal;
}

class StoreUnderTest {
  readonly name: string;
  readonly worker: HostedWorker;
  readonly #options: StoreUnderTestOptions;
  readonly #processes = processReader();

  constructor(parts: StoreUnderTestOptions) {
    this.name = parts.name;
    this.worker = parts.worker;
    this.#options = parts;
  }

  /** Returns how many milliseconds the request took. */
  async send(call: string, { keys, count, width = 1, isDirect = false }: Calls): Promise<number> {
    throwIfStopped(this.#options.signal);
    const startMs = performance.now();
    // workerd closes idle connections, and a request that reuses one at that moment is lost.
    const init = { headers: { Connection: "close" } };
    const query = `keys=${keys}&count=${count}&width=${width}&isDirect=${isDirect}`;
    const response = await fetch(`${this.worker.url}/${call}?${query}`, init);
    const text = await response.text();
    if (!response.ok)
      throw new BenchError(`${this.name} failed to ${call} at ${keys} keys: ${text}`);
    return performance.now() - startMs;
  }

  async cpuMs(): Promise<number> {
    const [workerd] = await this.#processes.some([this.worker.workerPid]);
    if (workerd === undefined) throw new BenchError(`The workerd of ${this.name} has exited.`);
    return workerd.cpuMs;
  }

  async cpuMsOnceIdle(): Promise<number> {
    for (;;) {
      const beforeMs = await this.cpuMs();
      await sleep(IDLE_THRESHOLD.windowMs);
      if ((await this.cpuMs()) - beforeMs <= IDLE_THRESHOLD.cpuMs) return beforeMs;
    }
  }

  async diskMib(): Promise<number> {
    const { persistDir } = this.#options;
    const names = await readdir(persistDir, { recursive: true });
    const files = await Promise.all(names.map((name) => stat(join(persistDir, name))));
    return files.reduce((sum, { size }) => sum + size, 0) / 2 ** 20;
  }
}
