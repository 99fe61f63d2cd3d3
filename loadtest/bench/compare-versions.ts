/** @module Measures the operations of two versions of the Worker, in one pair of processes after another. */
import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Agent } from "undici";
import { RunStoppedError, throwIfStopped } from "../../local/command/stop-signals.ts";
import { OPERATIONS, type Operation, type Send } from "../../local/costs/operations.ts";
import { createSender } from "../../local/costs/send-operations.ts";
import { PATTERNS, type PatternId } from "../../shared/patterns.ts";
import { startOwnStack } from "../runner/stack/own-stack.ts";
import { bundleOf, type Stores, startWorker, type Version } from "./builds.ts";
import { type Side, type Timing, timeInTurns } from "./interleaved-timing.ts";
import { isSuspect } from "./regression-check.ts";

/** The bench cannot measure. The message says why. */
export class BenchError extends Error {
  override readonly name = "BenchError";
}

export interface Row {
  readonly id: string;
  readonly pattern: PatternId;
}

const sendNothing: Send = () =>
  Promise.reject(
    new Error(
      "This placeholder only lists operation ids and must not be called. Use a real client to run an operation.",
    ),
  );

export const ROWS: readonly Row[] = PATTERNS.flatMap(({ id: pattern }) =>
  OPERATIONS[pattern](sendNothing, "").map(({ id }) => ({ id, pattern })),
);

export interface Comparison {
  readonly rows: readonly Row[];
  readonly pairs: number;
  /** Whether a row that shows no difference is left out of the next pairs. */
  readonly isQuick: boolean;
  readonly seconds: number;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

/** With few rows a process has to warm up during their measurement, which is then so many times longer. */
const LONGER = 3;

/** Uses a new stack, because the operations leave much data. Returns the timings by the id of their row. */
export async function compareVersions(
  versions: Readonly<Record<Side, Version>>,
  comparison: Comparison,
): Promise<ReadonlyMap<string, readonly Timing[]>> {
  const dir = await mkdtemp(join(tmpdir(), "edge-kv-bench-"));
  const bundle = (side: Side) =>
    bundleOf(versions[side], join(dir, side)).catch(failed(`Building ${versions[side].title}`));
  try {
    const bundles = { old: await bundle("old"), new: await bundle("new") };
    stayOnOneCpu();
    const own = await startOwnStack(comparison.say, comparison.signal, { isEmptied: true });
    return await compareBundles(bundles, own.stack(), comparison).finally(own.stop);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/**
 * Holds this process and all that it starts. Otherwise the system may put one Worker beside its caller and the other one on a
 * busy CPU, which makes them differ by up to a third. Only Linux can do it.
 */
function stayOnOneCpu(): void {
  const taskset = (...args: string[]) =>
    spawnSync("taskset", ["-apc", ...args, String(process.pid)], { encoding: "utf8" }).stdout;
  const cpu = /(\d+)\s*$/.exec(taskset() ?? "")?.[1];
  if (cpu !== undefined) taskset(cpu);
}

export async function compareBundles(
  bundles: Readonly<Record<Side, string>>,
  stack: Stores,
  { pairs, isQuick, seconds, say, signal, ...chosen }: Comparison,
): Promise<ReadonlyMap<string, readonly Timing[]>> {
  const results = new Map(chosen.rows.map(({ id }): [string, Timing[]] => [id, []]));
  let { rows } = chosen;
  for (let pair = 1; pair <= pairs && rows.length > 0; pair += 1) {
    const isAll = rows.length === ROWS.length;
    say(`Pair ${pair} of at most ${pairs}: ${isAll ? "all" : rows.map(({ id }) => id).join(", ")}`);
    const agent = new Agent();
    const stops = [() => agent.destroy()];
    const start = async (side: Side) => {
      throwIfStopped(signal);
      const worker = await startWorker(bundles[side], stack).catch(failed(`the ${side} version`));
      stops.push(worker.stop);
      const send = createSender(agent, { url: worker.url, key: stack.key });
      const named: Send = (call) => send(call).catch(failed(`the ${side} version`));
      return ({ id, pattern }: Row) =>
        OPERATIONS[pattern](named, worker.instance).find((one) => one.id === id) as Operation;
    };
    try {
      const [ofOld, ofNew] = [await start("old"), await start("new")];
      const limits = { ms: seconds * 1_000 * (isAll ? 1 : LONGER), signal };
      for (const row of rows) {
        const timing = timeInTurns({ old: ofOld(row), new: ofNew(row) }, limits);
        results.get(row.id)?.push(await timing.catch(failed(row.id)));
      }
    } finally {
      await Promise.all(stops.map((stop) => stop()));
    }
    if (isQuick) rows = rows.filter(({ id }) => isSuspect(results.get(id) ?? []));
  }
  return results;
}

const failed = (what: string) => (error: Error) => {
  throw error instanceof RunStoppedError ? error : new BenchError(`${what}: ${error.message}`);
};
