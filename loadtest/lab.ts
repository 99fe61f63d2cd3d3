/**
 * @module
 * `npm run lab`: load tests the patterns, checks every response, and recommends a pattern for each use case.
 * `exit-code.ts` lists the exit codes, and `method.md` describes the method. `docs/architecture.md` has a map of the
 * folders.
 *
 * To add a pattern:
 *
 * 1. Name its requests in `local/command-support/plain-requests.ts`. The lab, bench, torture and the cost counts all use them.
 * 2. List its typical operations in `local/build/costs/operations.ts`. Each becomes a row of the bench and of the price table.
 * 3. Add `journeys/<pattern>.ts`, which the lab finds by name. `journeys/lib/journey.ts` describes its functions, and
 *    `journeys/distributed-lock.ts` is a short example.
 * 4. To have it recommended, give it a job in `recommendations/use-cases.ts`. For its `usdPerMillion`, add it to
 *    `statistics/price.ts`.
 */
import { relative } from "node:path";
import { EXIT_FAILED, EXIT_USAGE } from "../local/command-support/command-error.ts";
import {
  DATA_DIR,
  IS_PACKAGE,
  makeDataDir,
  pagePath,
} from "../local/command-support/install-location.ts";
import { stopSignal } from "../local/command-support/stop-signals.ts";
import { findMissedThreshold, hasFailed, runMain } from "./exit-code.ts";
import { discoverJourneys } from "./plan/discover.ts";
import { readLabOptions } from "./plan/options.ts";
import { isComplete } from "./plan/resume.ts";
import { buildGuideForRun } from "./recommendations/guide.ts";
import { guideText } from "./report/terminal-summary.ts";
import { type LabResult, resumeCommand, runLab } from "./run-lab.ts";

const log = (line: string) => process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const options = readLabOptions();
  if (options.list) {
    for (const { meta } of await discoverJourneys())
      log(`${meta.pattern.padEnd(20)} ${meta.workload}`);
    return 0;
  }
  // The results are written to this folder.
  if (IS_PACKAGE) makeDataDir(DATA_DIR);
  const result = await runLab(options, log, stopSignal());
  return result === null ? EXIT_USAGE : printResults(result);
}

/** Prints the advice and returns the exit code. */
function printResults({ run, baseline, folder, options }: LabResult): number {
  const guide = buildGuideForRun(run, baseline);
  log(`\n${guideText(guide)}\n`);
  log(`report  ${relative(".", folder)}/report.html`);
  log(`run     ${relative(".", folder)}/run.json\n`);
  if (hasFailed(guide)) {
    log(
      `The run is invalid. What to do: ${pagePath("loadtest/method.md")}, "When a run is invalid".`,
    );
    if (!isComplete(run)) log(`To measure the untrustworthy parts again: ${resumeCommand(folder)}`);
    return EXIT_FAILED;
  }
  const missedThreshold = findMissedThreshold(guide, options);
  if (missedThreshold === null) return 0;
  log(missedThreshold.reason);
  return missedThreshold.exitCode;
}

process.exitCode = await runMain(main);
