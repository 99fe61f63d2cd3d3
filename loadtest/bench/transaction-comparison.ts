/**
 * @module
 * `npm run bench -- --transactions`: compares the transactions and timers of `kv.store` with a Durable Object that uses SQL
 * and its alarm. The subjects take turns in one workerd, and send their timers to the same Redis.
 */
import { randomBytes } from "node:crypto";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { throwIfStopped } from "../../local/command-support/stop-signals.ts";
import { hostWorker } from "../../local/stack/supervisor/worker/hosted-worker.ts";
import { markdownTable } from "../report/markdown-table.ts";
import { startOwnStack } from "../runner/stack/own-stack.ts";
import { median } from "../statistics/quantile.ts";
import { writeAppBundle } from "./app-bundle.ts";
import { BenchError } from "./compare-versions.ts";

const APP = {
  entry: "functions/library/test/transactions/bench-app.ts",
  objects: {
    SSTABLE_STORE: "CountedStore",
    PLAIN_STORE: "PlainStore",
    STREAM_MONITOR: "StreamMonitor",
  },
};
const SIZES = { rounds: 7, transfersPerCaller: 100, timerRounds: 3, dueTimers: 10_000 };
const CALLERS = 16;
const TIMERS_PER_TASK = 10_000;
const TASK_TIMEOUT_MS = 240_000;
const DAY_MS = 86_400_000;

interface Bench {
  /** How many timers the store has whose wake is measured. */
  readonly keys: number;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

type Sizes = typeof SIZES;
type Subject = "transaction" | "batch" | "plain";

interface Task {
  readonly subject: Subject;
  readonly name: string;
  readonly count?: number;
  readonly first?: number;
  readonly at?: number;
}

/** Runs a task of `bench-app.ts`, and returns its figure. */
type Run = (path: string, task: Task) => Promise<number>;

/** Measures on a new stack, and returns a table. */
export async function runTransactionBench(options: Bench): Promise<string> {
  await using ownStack = await startOwnStack(options.log, options.signal, { isEmptied: true });
  return await compareTransactions(ownStack.stack().redis.main, { ...options, ...SIZES });
}

/** @throws BenchError if a call fails or returns a wrong result */
export async function compareTransactions(
  redis: { readonly url: string; readonly token: string },
  options: Bench & Sizes,
): Promise<string> {
  const { keys, dueTimers, log, signal } = options;
  await using temp = await mkdtempDisposable(join(tmpdir(), "transaction-comparison-"));
  await writeAppBundle(temp.path, APP);
  const bindings = {
    INSTANCE: `bench-${randomBytes(4).toString("hex")}`,
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
  };
  const persistDir = join(temp.path, "data");
  await using worker = await hostWorker({ bundleDir: temp.path, persistDir, bindings });
  const run = taskRunner(worker.url, signal);

  log("Measuring: transfers");
  const trips = (subject: Subject) => run("countTrips", { subject, name: "trips", count: 10 });
  const rates = await inTurns(["transaction", "batch", "plain"], options.rounds, (subject, name) =>
    transferRate(run, { subject, name, count: options.transfersPerCaller }),
  );
  const rows = [
    ["Round trips of a transfer", await trips("transaction"), await trips("plain")],
    [`Transfers a second, ${CALLERS} callers`, median(rates.transaction), median(rates.plain)],
    ["The same writes as batches", median(rates.batch), ""],
    ["Transactions per batch, median of the rounds", medianRatio(rates).toFixed(2), ""],
  ];
  log("Measuring: timers that are due together");
  const delays = await inTurns(["batch", "plain"], options.timerRounds, (subject, name) =>
    timeDueTimers(run, { subject, name, count: dueTimers }),
  );
  const sent = `Milliseconds to send ${format(dueTimers)} timers that are due together`;
  rows.push([sent, median(delays.batch), median(delays.plain)]);
  log(`Measuring: the wake of a store with ${format(keys)} timers`);
  const wakes = [await wakeRows(run, "batch", keys), await wakeRows(run, "plain", keys)];
  rows.push([`Rows read to wake with ${format(keys)} timers`, ...wakes]);
  const cells = rows.map((row) => row.map(format));
  return markdownTable(["", "`kv.store`", "Plain object"], cells, (column) => column > 0);
}

const format = (cell: number | string) =>
  typeof cell === "number" ? Math.round(cell).toLocaleString("en") : cell;

const medianRatio = ({ transaction, batch }: Record<Subject, readonly number[]>) =>
  median(transaction.map((rate, round) => rate / (batch[round] ?? Number.NaN)));

function taskRunner(url: string, stop: AbortSignal): Run {
  return async (path, task) => {
    const signal = AbortSignal.any([stop, AbortSignal.timeout(TASK_TIMEOUT_MS)]);
    // workerd closes idle connections, and a request that reuses one at that moment is lost.
    const headers = { Connection: "close" };
    const init = { method: "POST", headers, body: JSON.stringify({ first: 0, ...task }), signal };
    const response = await fetch(`${url}/${path}`, init).catch((error: Error) => {
      throwIfStopped(stop);
      throw new BenchError(`${path} did not finish: ${error.message}`);
    });
    const text = await response.text();
    if (!response.ok) throw new BenchError(`${path} failed for ${task.subject}: ${text}`);
    return Number(text);
  };
}

/** Measures each subject once per round, in a new store and in alternating order, after a round to warm up. */
async function inTurns(
  subjects: readonly Subject[],
  rounds: number,
  measure: (subject: Subject, name: string) => Promise<number>,
): Promise<Record<Subject, number[]>> {
  const figures: Record<Subject, number[]> = { transaction: [], batch: [], plain: [] };
  for (let round = 0; round <= rounds; round += 1) {
    for (const subject of round % 2 === 0 ? subjects : subjects.toReversed()) {
      const figure = await measure(subject, `${subject}-${randomBytes(4).toString("hex")}`);
      if (round > 0) figures[subject].push(figure);
    }
  }
  return figures;
}

/** Each caller is a request of its own, so that callers share no calls to the object. */
async function transferRate(run: Run, task: Task & { readonly count: number }): Promise<number> {
  const forAll = (path: string) =>
    Promise.all(Array.from({ length: CALLERS }, (_, first) => run(path, { ...task, first })));
  // Creates the store.
  await run("transfer", { ...task, first: CALLERS, count: 1 });
  const startMs = performance.now();
  await forAll("transfer");
  const durationMs = performance.now() - startMs;
  if ((await forAll("balance")).some((balance) => balance !== task.count))
    throw new BenchError(`A transfer was lost or repeated for ${task.subject}.`);
  return (1_000 * CALLERS * task.count) / durationMs;
}

/** The timers are first set for tomorrow, to learn how long before their time they must be moved. A late move only adds to the figure. */
async function timeDueTimers(run: Run, task: Task): Promise<number> {
  const startMs = Date.now();
  await run("setTimers", { ...task, at: startMs + DAY_MS });
  const at = Date.now() + 2 * (Date.now() - startMs) + 500;
  await run("setTimers", { ...task, at });
  return await run("awaitTimers", { ...task, at });
}

async function wakeRows(run: Run, subject: Subject, keys: number): Promise<number> {
  const task = { subject, name: "sleeper", at: Date.now() + DAY_MS };
  for (let first = 0; first < keys; first += TIMERS_PER_TASK)
    await run("setTimers", { ...task, first, count: Math.min(TIMERS_PER_TASK, keys - first) });
  return await run("wake", task);
}
