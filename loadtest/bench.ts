/**
 * @module
 * `npm run bench`: is the Worker slower than in an earlier commit? With `--steady`: does it get slower or larger over 50,000
 * requests? With `--slow-node`: how much does a slow voter slow down `quorum-consistency`? With `--store`: how does
 * `kv.store` compare with a plain Durable Object? With `--queue`: how fast does `consumers()` work through a backlog?
 * With `--popular-key`: how many sets does one key take? With `--transactions`: what do transactions and timers cost?
 */

import { EXIT_FAILED } from "../local/command-support/command-error.ts";
import {
  type CommandSpec,
  closestMatch,
  type OptionSpec,
  readCommandLine,
} from "../local/command-support/command-line.ts";
import { stopSignal } from "../local/command-support/stop-signals.ts";
import { resolveVersions } from "./bench/builds.ts";
import { compareVersions, ROWS, type Row } from "./bench/compare-versions.ts";
import { runPopularKey } from "./bench/popular-key.ts";
import { runQueueBench } from "./bench/queue-backlog.ts";
import { classifyChange, formatComparison } from "./bench/regression-check.ts";
import { runSoak } from "./bench/run-soak.ts";
import { runSlowNode } from "./bench/slow-node.ts";
import { SOAK_RUNS } from "./bench/soak.ts";
import { BATCH_KEYS, compareStores, comparisonTable } from "./bench/store-comparison.ts";
import { runTransactionBench } from "./bench/transaction-comparison.ts";
import { runMain } from "./exit-code.ts";
import { discoverJourneys } from "./plan/discover.ts";
import { choosePatterns, GENERATOR_OPTION, OptionError, parseGenerator } from "./plan/options.ts";
import { chooseGenerator } from "./runner/generators/choose.ts";
import { requireHealthyStack } from "./runner/stack/stack-health.ts";
import { resolveTarget } from "./runner/target.ts";

const COMMAND = {
  usage: "npm run bench",
  summary: "Benchmarks the operations of two commits, interleaved, and reports those that differ.",
  options: {
    against: {
      kind: "text",
      value: "COMMIT",
      help: "the old version (default: HEAD if the working tree has changes, else the previous commit)",
    },
    commit: {
      kind: "text",
      value: "COMMIT",
      help: "the new version (default: the working tree)",
    },
    only: {
      kind: "text",
      value: "a,b",
      isList: true,
      help: "patterns or rows to measure (default: all)",
    },
    pairs: { kind: "number", value: "N", help: "number of process pairs to measure", default: 5 },
    seconds: { kind: "number", value: "S", help: "duration of the first measurement", default: 1 },
    steady: {
      kind: "flag",
      help: "instead, check that speed and memory stay steady over 50,000 requests",
    },
    "slow-node": {
      kind: "flag",
      help: "instead, measure how much a slow voter slows down quorum-consistency",
    },
    store: { kind: "flag", help: "instead, compare kv.store with a plain Durable Object" },
    transactions: {
      kind: "flag",
      help: "instead, compare transactions and timers with SQL and an alarm",
    },
    keys: {
      kind: "number",
      value: "N",
      help: "keys of 1,000 bytes for --store, or timers for --transactions",
      default: 300_000,
    },
    queue: { kind: "flag", help: "instead, measure how fast consumers() works through a backlog" },
    "popular-key": { kind: "flag", help: "instead, measure how many sets one key takes" },
    runs: {
      kind: "number",
      value: "N",
      help: "measured runs of --steady, --slow-node and --queue",
      default: SOAK_RUNS,
    },
    generator: {
      ...GENERATOR_OPTION,
      help: `for --steady and --slow-node: ${GENERATOR_OPTION.help}`,
    },
    data: {
      kind: "text",
      value: "DIR",
      help: "data folder of a running stack, for --steady and --slow-node",
      default: ".local",
    },
  },
  more: `Both versions are built with the installed dependencies and share the stores of a new stack.
Two processes of the same version differ by a few percent, so an operation that seems to differ
is measured again in new processes. It is reported as slower or faster if the median difference
is at least 5% and every pair shows half of that. On Linux everything runs on one CPU, which
makes the pairs more alike. If they are far apart, stop other programs.

--steady allows 10% less throughput and 48 MiB more memory, and takes 5 to 20 minutes a pattern.

Exit codes: 0 nothing is slower and every bound is met, 1 otherwise, 2 invalid arguments.`,
} as const satisfies CommandSpec<Record<string, OptionSpec>>;

const PAIRS_MIN = 4;
const STORE_ROUNDS = { rounds: 7, callsPerRound: 1_000 };

const log = (line: string) => process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const { options } = readCommandLine(COMMAND);
  const { pairs, seconds, runs } = options;
  if (pairs < PAIRS_MIN || seconds < 1 || runs < 1) {
    throw new OptionError(
      `--pairs must be at least ${PAIRS_MIN}; --seconds and --runs must be at least 1.`,
    );
  }
  const only = options.only === null ? null : options.only.split(",");
  const wantedGenerator = parseGenerator(options.generator);
  const signal = stopSignal();
  if (options["popular-key"]) return (await runPopularKey({ log, signal })) ? 0 : EXIT_FAILED;
  if (options.queue) {
    log(`\n${await runQueueBench({ runs, log, signal })}`);
    return 0;
  }
  if (options.transactions) {
    const { keys } = options;
    if (keys < 1) throw new OptionError("--keys must be at least 1.");
    log(`\n${await runTransactionBench({ keys, log, signal })}`);
    return 0;
  }
  if (options.store) {
    const { keys } = options;
    if (keys <= BATCH_KEYS || keys % BATCH_KEYS !== 0) {
      throw new OptionError(`--keys must be a multiple of ${BATCH_KEYS}, and larger than that.`);
    }
    log(`\n${comparisonTable(await compareStores({ ...STORE_ROUNDS, keys, log, signal }))}`);
    return 0;
  }
  if (!options.steady && !options["slow-node"]) {
    const [rows, versions] = [chooseRows(only), resolveVersions(options)];
    log(`old: ${versions.old.title}\nnew: ${versions.new.title}`);
    const comparison = { rows, pairs, isQuick: only === null, seconds, log, signal };
    const results = await compareVersions(versions, comparison);
    log(`\n${formatComparison(results)}`);
    return results.values().some((all) => classifyChange(all) === "slower") ? EXIT_FAILED : 0;
  }
  const patterns = options.steady ? only : ["quorum-consistency"];
  const journeys = choosePatterns(await discoverJourneys(), patterns);
  const generator = await chooseGenerator(wantedGenerator, log, signal);
  const target = await resolveTarget({ url: null, key: null, dataDir: options.data }, log, signal);
  try {
    await requireHealthyStack(target.stack());
    const [journey] = journeys;
    const hasPassed =
      options.steady || journey === undefined
        ? await runSoak({ generator, target, journeys, runs, log, signal })
        : await runSlowNode({ generator, target, journey, runs, log, signal });
    return hasPassed ? 0 : EXIT_FAILED;
  } finally {
    generator.close();
    await target.close();
  }
}

function chooseRows(only: readonly string[] | null): readonly Row[] {
  const ids = ROWS.map(({ id }) => id);
  const names = [...ids, ...ROWS.map(({ pattern }) => pattern)];
  const unknown = only?.find((name) => !names.includes(name));
  if (unknown === undefined) {
    return ROWS.filter(({ id, pattern }) => !only || only.includes(id) || only.includes(pattern));
  }
  const suggestion = closestMatch(unknown, names);
  const hint = suggestion === null ? "" : ` Did you mean ${suggestion}?`;
  throw new OptionError(`There is no row "${unknown}".${hint} Rows: ${ids.join(", ")}.`);
}

process.exitCode = await runMain(main);
