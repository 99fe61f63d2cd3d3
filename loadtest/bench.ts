/**
 * @module
 * `npm run bench`: compares the throughput of each frequent operation with its baseline, a bare route that makes the same
 * store calls. With `--steady`: does the Worker get slower or larger over 50,000 requests? With `--slow-node`: how much does
 * a slow voter slow down `quorum-consistency`?
 *
 * Exit code 0: every bound is met. 1: a bound is missed or the result is unclear or invalid. 2: wrong arguments.
 */
import { randomBytes } from "node:crypto";
import {
  type CommandSpec,
  nearest,
  type OptionSpec,
  readCommandLine,
} from "../local/command/command-line.ts";
import { stopSignal } from "../local/command/stop-signals.ts";
import type { StackFile } from "../local/stack-file.ts";
import { startBenchWorkers } from "./bench/bench-workers.ts";
import { startLoadClient } from "./bench/load-client.ts";
import { type BenchContext, measureRow, type RowResult } from "./bench/measure-row.ts";
import { measureNoise } from "./bench/noise.ts";
import { benchText, noiseText } from "./bench/print.ts";
import { BenchError, type BenchRow, discoverRows } from "./bench/row.ts";
import { runSteady } from "./bench/run-steady.ts";
import { runSlowNode } from "./bench/slow-node.ts";
import { STEADY_RUNS } from "./bench/steady.ts";
import { EXIT_FAILED, exitCodeOf } from "./exit-code.ts";
import { discoverJourneys } from "./plan/discover.ts";
import { choosePatterns, OptionError } from "./plan/options.ts";
import { resolveTarget } from "./send/target.ts";

const COMMAND = {
  usage: "npm run bench",
  summary:
    "Compares the throughput of each frequent operation with its baseline: a bare route that makes the same store calls.",
  options: {
    only: {
      kind: "text",
      value: "a,b",
      help: "rows to measure (with --steady: patterns); without it, all",
    },
    pairs: { kind: "number", value: "N", help: "pairs of measurements for each row", default: 12 },
    seconds: { kind: "number", value: "S", help: "duration of one measurement", default: 3 },
    steady: {
      kind: "flag",
      help: "measure instead whether speed and memory stay the same over 50,000 requests",
    },
    "slow-node": {
      kind: "flag",
      help: "measure instead how much a slow voter slows down quorum-consistency",
    },
    runs: {
      kind: "number",
      value: "N",
      help: "measured runs of --steady and --slow-node",
      default: STEADY_RUNS,
    },
    data: { kind: "text", value: "DIR", help: "data folder of the local stack", default: ".local" },
  },
  more: "Exit codes: 0 every bound is met, 1 a bound is missed or the result is invalid, 2 wrong arguments.",
} as const satisfies CommandSpec<Record<string, OptionSpec>>;

const PAIRS_MIN = 4;

const say = (line: string) => process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const { options } = readCommandLine(COMMAND);
  const { pairs, seconds, runs } = options;
  if (pairs < PAIRS_MIN || seconds < 1 || runs < 1) {
    throw new OptionError(
      `--pairs must be at least ${PAIRS_MIN}; --seconds and --runs must be at least 1.`,
    );
  }
  const only = options.only === null ? null : options.only.split(",");
  const isSlowNode = options["slow-node"];
  const rows = options.steady || isSlowNode ? [] : chooseRows(await discoverRows(), only);
  const journeys = options.steady ? choosePatterns(await discoverJourneys(), only) : [];
  const [quorum] = isSlowNode
    ? choosePatterns(await discoverJourneys(), ["quorum-consistency"])
    : [];
  const signal = stopSignal();
  const target = await resolveTarget({ url: null, key: null, dataDir: options.data }, say, signal);
  try {
    if (options.steady) {
      const steady = { target, journeys, runs, say, signal };
      return (await runSteady(steady)) ? 0 : EXIT_FAILED;
    }
    if (quorum !== undefined) {
      return (await runSlowNode({ target, journey: quorum, runs, say, signal })) ? 0 : EXIT_FAILED;
    }
    const stack = target.stack();
    if (stack === null)
      throw new BenchError("The bench needs a local stack, but the stack has stopped.");
    return await benchRows(rows, stack, { pairs, seconds }, signal);
  } finally {
    await target.close();
  }
}

function chooseRows(rows: readonly BenchRow[], only: readonly string[] | null) {
  const ids = rows.map(({ id }) => id);
  const unknown = only?.find((id) => !ids.includes(id));
  if (unknown === undefined) return rows.filter(({ id }) => only?.includes(id) ?? true);
  const near = nearest(unknown, ids);
  const hint = near === null ? "" : ` Did you mean ${near}?`;
  throw new OptionError(`There is no row "${unknown}".${hint} Rows: ${ids.join(", ")}.`);
}

async function benchRows(
  rows: readonly BenchRow[],
  stack: StackFile,
  { pairs, seconds }: Pick<BenchContext, "pairs" | "seconds">,
  signal: AbortSignal,
): Promise<number> {
  const sides = await startBenchWorkers(stack);
  const loads = startLoadClient();
  const runId = randomBytes(4).toString("hex");
  try {
    const context: BenchContext = { stack, sides, loads, runId, pairs, seconds, say, signal };
    const results: RowResult[] = [];
    for (const row of rows) results.push(await measureRow(row, context));
    const [first] = rows;
    const noise = first === undefined ? null : await measureNoise(first, context);
    if (first && noise) say(noiseText(first.id, noise));
    say(benchText(results));
    const isMet = results.every((row) => row.judgement === "meets" && row.fault === null);
    return isMet && noise?.fault === null ? 0 : EXIT_FAILED;
  } finally {
    loads.stop();
    await sides.stop();
  }
}

process.exitCode = await exitCodeOf(main);
