/** @module Exit codes of lab, report, bench and torture. */

import { CommandError, EXIT_FAILED } from "../local/command-support/command-error.ts";
import type { LabOptions } from "./plan/options.ts";
import type { Guide } from "./recommendations/guide.ts";
import { limitText } from "./statistics/format.ts";

/** `--slo` was given, and a pattern misses it with one caller. */
const EXIT_SLO_MISSED = 3;
/** `--fail-on-worse` was given, and something is worse than in the earlier run. */
const EXIT_REGRESSION = 4;

/** Returns the result of `main`. If it throws an expected error, prints the message and returns the exit code of that error. */
export async function runMain(main: () => Promise<number>): Promise<number> {
  try {
    return await main();
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    process.stderr.write(`${error.message}\n`);
    return error.exitCode;
  }
}

/** Whether the run ends with `EXIT_FAILED`. A quick run tolerates a busy machine, unless it is compared with another run. */
export function hasFailed({ results: { run, trust }, comparison }: Guide): boolean {
  const isTolerated = run.settings?.isQuick && comparison === null && trust.isDisturbed;
  return isTolerated ? trust.failedPatterns > 0 : !run.verdict.valid;
}

interface MissedThreshold {
  readonly exitCode: number;
  /** What missed the threshold, and any possible causes other than the code. */
  readonly reason: string;
}

/** Returns the user's threshold (`--slo` or `--fail-on-worse`) that a valid run missed, or `null` if it missed none. */
export function findMissedThreshold(
  { results: { patterns, limit }, comparison }: Guide,
  { isLimitGiven, failOnWorse }: Pick<LabOptions, "isLimitGiven" | "failOnWorse">,
): MissedThreshold | null {
  const slowPatterns = patterns.filter(
    ({ capacity }) => capacity !== null && capacity.perSecond === null,
  );
  if (isLimitGiven && slowPatterns.length > 0) {
    const names = slowPatterns.map(({ pattern }) => pattern.id).join(", ");
    const reason = `With one caller, these patterns miss ${limitText(limit)}: ${names}.`;
    return { exitCode: EXIT_SLO_MISSED, reason };
  }
  if (failOnWorse && comparison !== null && comparison.worse > 0) {
    const worse = `Metrics that are worse than in run ${comparison.baselineId}: ${comparison.worse}.`;
    return { exitCode: EXIT_REGRESSION, reason: [worse, ...comparison.caveats].join(" ") };
  }
  if (failOnWorse && comparison?.isInconclusive) {
    const unknown = "The comparison is inconclusive.";
    return { exitCode: EXIT_FAILED, reason: [unknown, ...comparison.caveats].join(" ") };
  }
  return null;
}
