/**
 * @module
 * Benchmarks two versions of the Worker against each other, repeating the measurement in several pairs of processes.
 */
import { spawnSync } from "node:child_process";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Agent } from "undici";
import { OPERATIONS, type Operation, type Send } from "../../local/build/costs/operations.ts";
import { createSender } from "../../local/build/costs/send-operations.ts";
import { CommandError } from "../../local/command-support/command-error.ts";
import { RunStoppedError, throwIfStopped } from "../../local/command-support/stop-signals.ts";
import { PATTERNS, type PatternId } from "../../shared/patterns.ts";
import { startOwnStack } from "../runner/stack/own-stack.ts";
import { bundleVersion, type Stores, startWorker, type Version } from "./builds.ts";
import { type Side, type Timing, timeInterleaved } from "./interleaved-timing.ts";
import { needsRemeasuring } from "./regression-check.ts";

/** The benchmark could not run. The message gives the reason. */
export class BenchError extends CommandError {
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
  /** Whether to skip an operation in later pairs once it has shown no difference. */
  readonly isQuick: boolean;
  readonly seconds: number;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/**
 * Multiplies the measuring time when only some operations run, because the process then warms up during their
 * measurement.
 */
const PARTIAL_RUN_FACTOR = 3;

/**
 * Runs the comparison on a new stack, because the operations leave a lot of data behind. Returns the timings by
 * operation ID.
 */
export async function compareVersions(
  versions: Readonly<Record<Side, Version>>,
  comparison: Comparison,
): Promise<ReadonlyMap<string, readonly Timing[]>> {
  await using temp = await mkdtempDisposable(join(tmpdir(), "edge-kv-bench-"));
  const dir = temp.path;
  const bundle = (side: Side) =>
    bundleVersion(versions[side], join(dir, side)).catch(
      rethrowAs(`Building ${versions[side].title}`),
    );
  const bundles = { old: await bundle("old"), new: await bundle("new") };
  pinToOneCpu();
  await using ownStack = await startOwnStack(comparison.log, comparison.signal, {
    isEmptied: true,
  });
  return await compareBundles(bundles, ownStack.stack(), comparison);
}

/**
 * Pins this process and its children to one CPU (Linux only). Otherwise the scheduler may put one Worker next to its
 * caller and the other on a busy CPU, which skews the timings by up to a third.
 */
function pinToOneCpu(): void {
  const taskset = (...args: string[]) =>
    spawnSync("taskset", ["-apc", ...args, String(process.pid)], { encoding: "utf8" }).stdout;
  const cpu = /(\d+)\s*$/.exec(taskset() ?? "")?.[1];
  if (cpu !== undefined) taskset(cpu);
}

export async function compareBundles(
  bundles: Readonly<Record<Side, string>>,
  stack: Stores,
  { pairs, isQuick, seconds, log, signal, ...chosen }: Comparison,
): Promise<ReadonlyMap<string, readonly Timing[]>> {
  const results = new Map(chosen.rows.map(({ id }): [string, Timing[]] => [id, []]));
  let { rows } = chosen;
  for (let pair = 1; pair <= pairs && rows.length > 0; pair += 1) {
    const measuresAllRows = rows.length === ROWS.length;
    log(
      `Pair ${pair} of at most ${pairs}: ${measuresAllRows ? "all" : rows.map(({ id }) => id).join(", ")}`,
    );
    const agent = new Agent();
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => agent.destroy());
    const start = async (side: Side) => {
      throwIfStopped(signal);
      const worker = await startWorker(bundles[side], stack).catch(
        rethrowAs(`the ${side} version`),
      );
      cleanup.defer(worker.stop);
      const send = createSender(agent, { url: worker.url, key: stack.key });
      const sendLabelled: Send = (call) => send(call).catch(rethrowAs(`the ${side} version`));
      return ({ id, pattern }: Row) =>
        OPERATIONS[pattern](sendLabelled, worker.instance).find(
          (one) => one.id === id,
        ) as Operation;
    };
    const [oldOperation, newOperation] = [await start("old"), await start("new")];
    const limits = { ms: seconds * 1_000 * (measuresAllRows ? 1 : PARTIAL_RUN_FACTOR), signal };
    for (const row of rows) {
      const timing = timeInterleaved({ old: oldOperation(row), new: newOperation(row) }, limits);
      results.get(row.id)?.push(await timing.catch(rethrowAs(row.id)));
    }
    if (isQuick) rows = rows.filter(({ id }) => needsRemeasuring(results.get(id) ?? []));
  }
  return results;
}

const rethrowAs = (what: string) => (error: Error) => {
  throw error instanceof RunStoppedError ? error : new BenchError(`${what}: ${error.message}`);
};
