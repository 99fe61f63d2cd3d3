/**
 * @module
 * `npm run torture`: tests whether a pattern keeps its guarantees while its Redis nodes fail. The exit code is 0 if it
 * did, 1 if it did not or the result is inconclusive, and 2 for invalid arguments.
 *
 * The Worker runs in two isolates by default, because a deployment has many, and each must detect changes
 * independently.
 *
 * The same seed produces the same faults, but they hit different calls each time.
 *
 * The result is `kept its promise` (exit code 0), `PROMISE BROKEN` with a minimal set of calls that proves it and their
 * timeline, or `NOT PROVED` if the run was stopped, the pattern did not recover or a key could not be checked.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { EXIT_FAILED } from "../local/command-support/command-error.ts";
import { DATA_DIR, RESULTS_DIR } from "../local/command-support/install-location.ts";
import { requireOutputFile } from "../local/command-support/output-path.ts";
import { stopSignal } from "../local/command-support/stop-signals.ts";
import { readStack } from "../local/stack/stack-file.ts";
import { runMain } from "./exit-code.ts";
import { type OwnStack, startOwnStack } from "./runner/stack/own-stack.ts";
import { TargetError } from "./runner/target.ts";
import { readTortureOptions } from "./torture/options.ts";
import { writeOutage } from "./torture/outages.ts";
import {
  buildReport,
  progressText,
  REPORTED_VIOLATIONS_MAX,
  reportText,
  violationPage,
} from "./torture/report.ts";
import { runTorture, type TortureRun } from "./torture/run-torture.ts";

/** The torture command uses its own stack, because its faults delete data. */
const TORTURE_DIR = join(DATA_DIR, "torture");
/**
 * The data folders that are deleted before a new stack starts. Earlier runs wiped one node after another, and patterns
 * that were not running at the time could not repair their data.
 */
const DATA_SUBFOLDERS = ["redis", "worker"];
const PAGES_DIR = `${TORTURE_DIR}-violations`;
const PROGRESS_INTERVAL_MS = 10_000;

const log = (line: string) => process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const { json, data, ...options } = readTortureOptions();
  if (json !== null) requireOutputFile("--json", json);
  const signal = stopSignal();
  const more = [
    "--isolates",
    String(options.isolates),
    "--clock-skew",
    String(options.clockSkewMs),
  ];
  if (data === null && readStack(TORTURE_DIR) === null) {
    for (const part of DATA_SUBFOLDERS)
      rmSync(join(TORTURE_DIR, part), { recursive: true, force: true });
  }
  const testStack =
    data === null
      ? await startOwnStack(log, signal, { dataDir: TORTURE_DIR, more })
      : runningStack(data);
  try {
    const run = await runTorture({
      ...options,
      stack: testStack.stack,
      signal,
      progress: progress(),
    });
    const report = buildReport(run);
    log(`\n${reportText(report)}`);
    for (const violation of [...report.violations, ...report.lost].slice(
      0,
      REPORTED_VIOLATIONS_MAX,
    )) {
      const page = join(PAGES_DIR, `${violation.key}.html`);
      mkdirSync(PAGES_DIR, { recursive: true });
      writeFileSync(page, violationPage(violation));
      log(`Timeline of key ${violation.key}: open ${relative(".", page)} in a browser`);
    }
    if (json !== null) writeFileSync(json, `${JSON.stringify(report, null, 2)}\n`);
    writeOutage(RESULTS_DIR, report, new Date());
    return report.failures.length === 0 ? 0 : EXIT_FAILED;
  } finally {
    await testStack.stop();
  }
}

function runningStack(data: string): OwnStack {
  const stackFile = readStack(resolve(data));
  if (stackFile === null)
    throw new TargetError(
      `No local stack is running with the data folder ${data}. Omit --data to test on a new stack.`,
    );
  return { stack: () => readStack(resolve(data)) ?? stackFile, stop: async () => undefined };
}

/** Overwrites one line on a terminal; otherwise prints a line every ten seconds. */
function progress(): (run: TortureRun) => void {
  let printedAtMs = 0;
  return (run) => {
    if (process.stdout.isTTY) process.stdout.write(`\r\u001b[K${progressText(run)}`);
    else if (run.durationMs - printedAtMs >= PROGRESS_INTERVAL_MS) {
      printedAtMs = run.durationMs;
      log(progressText(run));
    }
  };
}

process.exitCode = await runMain(main);
