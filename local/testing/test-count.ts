/**
 * @module
 * Counts passed, failed and skipped tests. Any error that prevents a test from running counts as a failure.
 */

/** What `result-reporter.ts` writes. */
export interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  /** One entry per test file. */
  readonly testResults: readonly {
    readonly status: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly tags?: readonly string[];
    }[];
  }[];
}

export interface TestCount {
  readonly passed: number;
  readonly failed: number;
}

/** `report` is `null` if vitest did not write one. `exitCode` is vitest's exit code. */
export function countTests(report: VitestReport | null, exitCode: number): TestCount {
  if (report === null) return { passed: 0, failed: 1 };
  const brokenFiles = report.testResults.filter(
    ({ status, assertionResults }) =>
      status === "failed" && !assertionResults.some((result) => result.status === "failed"),
  );
  const failed = report.numFailedTests + brokenFiles.length;
  // An error outside any test (an unhandled rejection, no test at all) shows in the exit code only.
  const failedOutsideTests = failed === 0 && (exitCode !== 0 || report.numPassedTests === 0);
  return { passed: report.numPassedTests, failed: failedOutsideTests ? 1 : failed };
}

/** Returns one line for each reason why tests were skipped. `reasons` is keyed by the tag that causes the skip. */
export function skippedLines(
  report: VitestReport | null,
  {
    reasons,
    otherwise,
  }: { readonly reasons: ReadonlyMap<string, string>; readonly otherwise: string },
): readonly string[] {
  const skipped = (report?.testResults ?? [])
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status !== "passed" && status !== "failed");
  const counts = new Map<string, number>();
  for (const { tags = [] } of skipped) {
    const [reason = otherwise] = tags.flatMap((tag) => reasons.get(tag) ?? []);
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  return [...counts].map(([reason, count]) => `${count} skipped: ${reason}.`);
}

export function summaryLine({ passed, failed }: TestCount): string {
  return `${passed} passed, ${failed} failed`;
}
