/**
 * @module
 * `node loadtest/report.ts <run.json>`: regenerates a run's report. The same run always gives the same bytes.
 * `loadtest/method.md` explains how to read the figures.
 */
import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { UsageError } from "../local/command-support/command-error.ts";
import {
  type CommandSpec,
  type OptionSpec,
  readCommandLine,
} from "../local/command-support/command-line.ts";
import { commandText } from "../local/command-support/install-location.ts";
import { writeTo } from "../local/command-support/output-path.ts";
import { runMain } from "./exit-code.ts";
import { REPORT_FILE, writeReport } from "./report/write-report.ts";
import { BASELINE_FILE, readRun } from "./run-file/store.ts";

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

async function main(): Promise<number> {
  const { options, operands } = readCommandLine(COMMAND);
  const [path, extraOperand] = operands;
  if (extraOperand !== undefined) {
    throw new UsageError(
      `Unexpected argument "${extraOperand}". To compare two runs, use --compare.`,
    );
  }
  if (path === undefined) {
    throw new UsageError(
      `Pass the path of a run.json. Example: ${commandText("report")} loadtest/results/example/run.json.gz`,
    );
  }
  const defaultBaselinePath = join(dirname(path), BASELINE_FILE);
  const baseline =
    options.compare ?? (existsSync(defaultBaselinePath) ? defaultBaselinePath : null);
  const folder = options.out ?? dirname(path);
  const [run, baselineRun] = [readRun(path), baseline === null ? null : readRun(baseline)];
  writeTo("--out", folder, () => writeReport(folder, run, baselineRun));
  process.stdout.write(`${relative(".", join(folder, REPORT_FILE))}\n`);
  return 0;
}

process.exitCode = await runMain(main);
