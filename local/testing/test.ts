/**
 * @module
 * `npm test`: runs the Vitest projects against a real redis-server. The last line is always `N passed, N failed`, and
 * the exit code is 0 only if none failed.
 */
import { readCommandLine } from "../command-support/command-line.ts";
import { ROOT } from "../command-support/install-location.ts";
import { ensureRedisServer } from "../stack/dependencies/redis-server.ts";
import { EXHAUSTIVE_TAG } from "./runner/exhaustive.ts";
import { REQUIREMENTS } from "./runner/requirements.ts";
import { rerunFailedFiles, withoutShard } from "./runner/rerun.ts";
import { runVitest } from "./runner/run-vitest.ts";
import {
  CRASHED_RUN,
  countTests,
  type RunResult,
  skippedLines,
  slowestFileLines,
  summaryLine,
} from "./runner/test-count.ts";

const WITHOUT_SLOW_TESTS = [
  "--project=!end-to-end",
  "--project=!runbooks",
  "--project=!package",
  `--tags-filter=!${EXHAUSTIVE_TAG}`,
];

const { options, operands, passedOn } = readCommandLine({
  usage: "npm test",
  summary:
    "Runs the tests. If redis-server is missing, installs it first or prints the install command.",
  options: {
    all: {
      kind: "flag",
      help: "also run the exhaustive tests, and the end-to-end tests of the package, the commands and the runbooks",
    },
    strict: { kind: "flag", help: "do not rerun failed files" },
    coverage: {
      kind: "flag",
      help: "also measure the coverage of the library, and write a report to .local/coverage",
    },
    project: {
      kind: "text",
      value: "NAME",
      help: "only the tests of this project: node, stores, alone, workerd, large-calls, package, end-to-end or runbooks",
    },
    "test-name": {
      kind: "text",
      value: "PATTERN",
      short: "t",
      help: "only tests whose name matches this regular expression",
    },
  },
  operands: { name: "files", help: "only test files whose path contains one of these strings" },
  passedOn: "for vitest",
});

const { all, strict, coverage, project, "test-name": testName } = options;
/** A test that is selected by its file, name or project always runs. */
const omitsSlowTests = !all && project === null && testName === null && operands.length === 0;

const run = (await ensureRedisServer(log)) ? await runTests() : CRASHED_RUN;
const count = countTests(run);
process.exitCode = count.failed === 0 ? 0 : 1;
if (all && run.files.length > 0) log(["Slowest files:", ...slowestFileLines(run, ROOT)].join("\n"));
logWhatDidNotRun(run);
log(summaryLine(count));

function log(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function runTests(): Promise<RunResult> {
  // `vitest.config.ts` reads this, because projects ignore `--exclude`.
  process.env["OMIT_EXHAUSTIVE"] = omitsSlowTests ? "1" : "";
  const args = [
    ...(omitsSlowTests ? WITHOUT_SLOW_TESTS : []),
    ...(project === null ? [] : ["--project", project]),
    ...(testName === null ? [] : ["--testNamePattern", testName]),
    ...passedOn,
  ];
  // The files come first, because an option without a value would consume the next argument.
  // A rerun measures no coverage, because it would replace the report.
  const first = await runVitest([...operands, ...args, ...(coverage ? ["--coverage"] : [])]);
  if (strict) return first;
  const runAlone = (path: string) => runVitest([path, ...withoutShard(args)]);
  return await rerunFailedFiles(first, { runAlone, log });
}

function logWhatDidNotRun(result: RunResult): void {
  const unmet = REQUIREMENTS.filter(({ isMet }) => !isMet);
  const reasons = new Map(unmet.map(({ tag, reason }) => [tag, reason]));
  if (omitsSlowTests) reasons.set(EXHAUSTIVE_TAG, "exhaustive tests need --all");
  const otherwise =
    testName === null ? "a setup step failed, or the run was stopped" : "not selected by -t";
  for (const line of skippedLines(result, { reasons, otherwise })) log(line);
  if (omitsSlowTests) {
    log(
      "The exhaustive and end-to-end test files were left out. To run everything: npm test -- --all",
    );
  }
}
