/**
 * @module
 * `npx node loadtest/report.ts <run.json>`: regenerates a run's report. The same run always gives the same bytes.
 *
 * How to read the figures:
 *
 * - Brackets are 95% confidence intervals, derived from the variation between repeats. For a single measurement, a
 *   typical variation is assumed.
 * - Mean times are compared in pairs, round by round, which cancels the machine's drift. A pattern is faster only if the
 *   ratio is at least 1.05 and its interval excludes 1. Other figures, and the means of runs that were not interleaved,
 *   differ only if their intervals do not overlap.
 * - Tiers are compared after dividing their times by the drift of a reference workload whose data cannot grow.
 * - Peak throughput comes from callers that wait for each response. Only the sustained rate says at which arrival rate
 *   the limit held.
 * - A percentile appears only if at least ten requests were slower, pooling the repeats if necessary.
 * - Round trips are sequential calls to stores and Durable Objects, averaged over a warm Worker's requests that were
 *   not rate limited. Without the distance scenario, times for stores 5 and 100 ms away are calculated from them.
 * - An outage is measured once, so it is shorter than another only if that takes over twice as long, and over a second.
 *
 * `summary.md` is for pull requests, `summary.csv` for spreadsheets and `summary.json` for programs. The JSON's `valid`
 * field is the verdict; `loadtest/report/summary-json.ts` documents the others.
 */
import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { EXIT_USAGE } from "../local/command-support/command-error.ts";
import {
  type CommandSpec,
  type OptionSpec,
  readCommandLine,
} from "../local/command-support/command-line.ts";
import { commandText } from "../local/command-support/install-location.ts";
import { REPORT_FILE, writeReport } from "./report/write-report.ts";
import { BASELINE_FILE, RunFileError, readRun } from "./run-file/store.ts";

const COMMAND = {
  usage: commandText("report"),
  summary: "Regenerates a run's report and charts from its run.json.",
  options: {
    compare: {
      kind: "text",
      value: "RUN.JSON",
      help: "run to compare with (default: baseline.json in the run's folder, if any)",
    },
    out: {
      kind: "text",
      value: "DIR",
      help: "output folder (default: the run's folder)",
    },
  },
  operands: { name: "run.json", help: "the file that the lab wrote" },
} as const satisfies CommandSpec<Record<string, OptionSpec>>;

function main(): number {
  const { options, operands } = readCommandLine(COMMAND);
  const [path, extraOperand] = operands;
  if (extraOperand !== undefined) {
    process.stderr.write(
      `Unexpected argument "${extraOperand}". To compare two runs, use --compare.\n`,
    );
    return EXIT_USAGE;
  }
  if (path === undefined) {
    process.stderr.write(
      `Pass the path of a run.json. Example: ${commandText("report")} loadtest/results/example/run.json.gz\n`,
    );
    return EXIT_USAGE;
  }
  const defaultBaselinePath = join(dirname(path), BASELINE_FILE);
  const baseline =
    options.compare ?? (existsSync(defaultBaselinePath) ? defaultBaselinePath : null);
  const folder = options.out ?? dirname(path);
  writeReport(folder, readRun(path), baseline === null ? null : readRun(baseline));
  process.stdout.write(`${relative(".", join(folder, REPORT_FILE))}\n`);
  return 0;
}

try {
  process.exitCode = main();
} catch (error) {
  if (!(error instanceof RunFileError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = EXIT_USAGE;
}
