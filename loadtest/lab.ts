/**
 * @module
 * `npm run lab`: load tests the patterns, checks every response, and recommends a pattern for each use case.
 * `exit-code.ts` lists the exit codes.
 */
import { relative } from "node:path";
import { DATA_DIR, IS_PACKAGE, makeDataDir, pagePath } from "../local/command/install-location.ts";
import { stopSignal } from "../local/command/stop-signals.ts";
import { brokenBound, EXIT_FAILED, EXIT_USAGE, exitCodeOf } from "./exit-code.ts";
import { discoverJourneys } from "./plan/discover.ts";
import { readLabOptions } from "./plan/options.ts";
import { isComplete } from "./plan/resume.ts";
import { guideOfRun } from "./recommendations/guide.ts";
import { guideText } from "./recommendations/terminal-summary.ts";
import { type LabResult, resumeCommand, runLab } from "./run-lab.ts";

const say = (line: string) => process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const options = readLabOptions();
  if (options.list) {
    for (const { meta } of await discoverJourneys())
      say(`${meta.pattern.padEnd(20)} ${meta.workload}`);
    return 0;
  }
  // The results go there.
  if (IS_PACKAGE) makeDataDir(DATA_DIR);
  const result = await runLab(options, say, stopSignal());
  return result === null ? EXIT_USAGE : conclude(result);
}

/** Prints the advice and returns the exit code. */
function conclude({ run, baseline, folder, options }: LabResult): number {
  const guide = guideOfRun(run, baseline);
  say(`\n${guideText(guide)}\n`);
  say(`report  ${relative(".", folder)}/report.html`);
  say(`run     ${relative(".", folder)}/run.json\n`);
  if (!run.verdict.valid) {
    say(
      `The run is invalid. What to do: ${pagePath("loadtest/README.md")}, "When a run is invalid".`,
    );
    if (!isComplete(run))
      say(`To measure the untrustworthy sessions again: ${resumeCommand(folder)}`);
    return EXIT_FAILED;
  }
  const broken = brokenBound(guide, options);
  if (broken === null) return 0;
  say(broken.reason);
  return broken.exitCode;
}

process.exitCode = await exitCodeOf(main);
