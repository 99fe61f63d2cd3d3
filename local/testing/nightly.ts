/**
 * @module
 * `npm run nightly`: runs the manual's examples in the real frameworks and generated clients, and the randomised tests
 * with many more seeds and steps. Then it tests the patterns that guarantee linearizability under real faults.
 */
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { readCommandLine } from "../command-support/command-line.ts";
import { ensureRedisServer } from "../stack/dependencies/redis-server.ts";
import { readRepositoryFile, repositoryPaths } from "./rules/repository-files.ts";
import { runSteps, type Step } from "./runner/run-steps.ts";

const ROOT = join(import.meta.dirname, "../..");
const VITEST = join(ROOT, "node_modules", "vitest", "vitest.mjs");

/** How many short histories the checkers are compared on. Each takes microseconds. */
const HISTORIES = 100_000;

/** The variables that make a test run longer. */
const LONG_RUNS = {
  STEPS: "100000",
  STREAM_MESSAGES: "100000",
  RESHARDING_KEYS: "100000",
  KILLS: "200",
  REDLOCK_TURNS: "1000",
  COOKIES: "10000",
  EDITS: "10000",
  DAY_STEP: "1",
  ALL_JOURNEY_KEYS: "1",
  DELAYED_PAGES: "100",
  LIVES: "40",
};

const { options } = readCommandLine({
  usage: "npm run nightly",
  summary:
    "Runs tests for hours: real frameworks, generated clients, slow runbooks, migration tools, Hono 4, simulations, checkers, long runs and real faults.",
  options: {
    seeds: { kind: "number", value: "N", default: 10_000, help: "seeds for each simulation" },
    minutes: {
      kind: "number",
      value: "N",
      default: 20,
      help: "minutes of real faults for each pattern",
    },
  },
});

const tests = (
  name: string,
  files: readonly string[],
  env: Readonly<Record<string, string>>,
): Step => ({
  name,
  command: [
    process.execPath,
    VITEST,
    // Put the files before the options, because an option without a value would consume the next argument.
    "run",
    ...files,
    "--testTimeout",
    "0",
    "--disable-console-intercept",
  ],
  env,
});

/** Lists the test files that contain one of these words. Throws if there are none. */
function testsWith(words: readonly string[]): readonly string[] {
  const pattern = new RegExp(`(?<!\\w)(?:${words.join("|")})(?!\\w)`);
  const files = repositoryPaths().filter(
    (path) => path.endsWith(".test.ts") && pattern.test(readRepositoryFile(path)),
  );
  if (files.length === 0) throw new Error(`No test file contains ${words.join(" or ")}.`);
  return files;
}

const CHECKERS = "shared/histories/";
const simulations = testsWith(["SEEDS", "bug-detection-rate"]).filter(
  (file) => !file.startsWith(CHECKERS),
);
const longRuns = testsWith(Object.keys(LONG_RUNS).map((name) => `"${name}"`));
const honoTests = [
  "functions/http/",
  "test/manual.redis",
  "test/guides.redis",
  ...testsWith(["hono"]).filter((file) => file.startsWith("functions/")),
];

const torture = (pattern: string): Step => ({
  name: `${pattern} under faults`,
  command: [
    process.execPath,
    join(ROOT, "loadtest", "torture.ts"),
    "--pattern",
    pattern,
    "--minutes",
    String(options.minutes),
  ],
});

if (!(await ensureRedisServer((line) => process.stdout.write(`${line}\n`)))) process.exit(1);

const seed = String(randomInt(2 ** 31));

process.exitCode = await runSteps([
  tests("frameworks", ["test/frameworks/"], { FRAMEWORKS: "all" }),
  tests("generated clients", ["test/generated-clients/"], { GENERATED_CLIENTS: "1" }),
  tests("slow rehearsals", ["runbooks/test/slow/"], { SLOW_REHEARSALS: "1" }),
  {
    name: "migration tools",
    command: [
      process.execPath,
      join(ROOT, "local/cli/exec/main.ts"),
      "--single-database",
      "--",
      "sh",
      join(ROOT, "local/stack/neon-http/test/tools.sh"),
    ],
  },
  tests("Hono 4", honoTests, { HONO: "4" }),
  tests(`properties with PROPERTY_SEED=${seed}`, testsWith(["fast-check"]), {
    PROPERTY_SEED: seed,
  }),
  tests("checkers", [CHECKERS], { SEEDS: String(HISTORIES) }),
  tests("simulations", simulations, { SEEDS: String(options.seeds) }),
  tests("long runs", longRuns, LONG_RUNS),
  ...["coordinator-ring", "quorum-consistency", "sharding-replica", "distributed-lock"].map(
    torture,
  ),
]);
