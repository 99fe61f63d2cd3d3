/**
 * @module
 * Counts passed and failed tests. Any error that prevents a test from running counts as a failure.
 */

/** The fields of vitest's JSON report that are used here. */
export interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  /** One entry per test file. */
  readonly testResults: readonly {
    readonly status: string;
    readonly assertionResults: readonly { readonly status: string }[];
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

export function summaryLine({ passed, failed }: TestCount): string {
  return `${passed} passed, ${failed} failed`;
}
