/**
 * @module
 * `npm run bench -- --queue`: measures how fast `consumers()` works through a backlog when Redis is far away, with a
 * handler that returns at once.
 */
import { randomBytes } from "node:crypto";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { throwIfStopped } from "../../local/command-support/stop-signals.ts";
import { hostWorker } from "../../local/stack/supervisor/worker/hosted-worker.ts";
import { markdownTable } from "../report/markdown-table.ts";
import { controlStack } from "../runner/stack/control-stack.ts";
import { startOwnStack } from "../runner/stack/own-stack.ts";
import { median } from "../statistics/quantile.ts";
import { writeAppBundle } from "./app-bundle.ts";
import { BenchError } from "./compare-versions.ts";

const REDIS_DELAY_MS = 30;
/** Each backlog fills its group's slots this many times. */
const BATCHES = 120;
const ROUND_TIMEOUT_MS = 120_000;

const APP = {
  entry: "functions/line-streams/test/consumers/bench-app.ts",
  objects: { STREAM_MONITOR: "StreamMonitor" },
};

const SETUPS = [
  { title: "Defaults", topic: "plain", slots: 5 },
  {
    title: "`SUBREQUEST_LIMIT=10000`",
    topic: "plain",
    slots: 5,
    vars: { SUBREQUEST_LIMIT: "10000" },
  },
  { title: "Ordered, four partitions", topic: "ordered", slots: 4 },
  { title: "`parallel: 100`", topic: "parallel", slots: 100 },
];

interface QueueBench {
  /** Measured backlogs per setup, after one to warm up. */
  readonly runs: number;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Measures on a new stack, and returns a table of the rates. */
export async function runQueueBench(options: QueueBench): Promise<string> {
  await using ownStack = await startOwnStack(options.log, options.signal, { isEmptied: true });
  const stack = ownStack.stack();
  const body = { target: "main", kind: "delay", delayMs: REDIS_DELAY_MS };
  await controlStack(stack, { path: "/faults", body });
  options.log(`Each request to Redis is delayed by ${REDIS_DELAY_MS} ms.`);
  return await measureBacklogs(stack.redis.main, { ...options, batches: BATCHES });
}

/** @throws BenchError if a backlog cannot be sent, or is not handled in time */
export async function measureBacklogs(
  redis: { readonly url: string; readonly token: string },
  { runs, batches, log, signal }: QueueBench & { readonly batches: number },
): Promise<string> {
  await using temp = await mkdtempDisposable(join(tmpdir(), "queue-backlog-"));
  const bundleDir = temp.path;
  const rows: string[][] = [];
  await writeAppBundle(bundleDir, APP);
  for (const { title, topic, slots, vars } of SETUPS) {
    log(`Measuring: ${title}`);
    const INSTANCE = `queue-${randomBytes(4).toString("hex")}`;
    const bindings = {
      ...vars,
      INSTANCE,
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
    };
    await using worker = await hostWorker({
      bundleDir,
      persistDir: join(bundleDir, INSTANCE),
      bindings,
    });
    const count = slots * batches;
    const rates: number[] = [];
    for (let run = 0; run <= runs; run += 1) {
      const durationMs = await timeBacklog(`${worker.url}/${topic}/${count}`, signal);
      if (run > 0) rates.push((1_000 * count) / durationMs);
    }
    const figures = [count, median(rates), Math.min(...rates), Math.max(...rates)];
    rows.push([title, ...figures.map((figure) => Math.round(figure).toLocaleString("en"))]);
  }
  const header = ["Group", "Backlog", "Messages a second", "Slowest run", "Fastest run"];
  return markdownTable(header, rows, (column) => column > 0);
}

async function timeBacklog(url: string, stop: AbortSignal): Promise<number> {
  const signal = AbortSignal.any([stop, AbortSignal.timeout(ROUND_TIMEOUT_MS)]);
  const response = await fetch(url, { signal }).catch((error: Error) => {
    throwIfStopped(stop);
    throw new BenchError(`The backlog was not handled: ${error.message}`);
  });
  const text = await response.text();
  if (!response.ok) throw new BenchError(`The backlog could not be sent: ${text}`);
  return Number(text);
}
