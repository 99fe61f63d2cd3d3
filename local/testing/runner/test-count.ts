/**
 * @module
 * Counts passed, failed and skipped tests. Any error that prevents a test from running counts as a failure.
 */
import { relative } from "node:path";

export interface TestResult {
  readonly name: string;
  readonly state: "passed" | "failed" | "skipped" | "pending";
  readonly tags: readonly string[];
  /** Set only for a failed test. See `races.ts`. */
  readonly isRace?: boolean;
}

export interface FileResult {
  readonly path: string;
  /** Whether the file failed to load, or a `beforeAll` or `afterAll` hook threw. */
  readonly hasError: boolean;
  readonly tests: readonly TestResult[];
  /** The time of its tests and hooks, beside the files that ran with it. */
  readonly durationMs?: number;
}

export interface RunResult {
  readonly files: readonly FileResult[];
  /** Whether there was an error that belongs to no file, such as an unhandled rejection or a crash. */
  readonly hasError: boolean;
  readonly wasInterrupted: boolean;
}

export const CRASHED_RUN: RunResult = { files: [], hasError: true, wasInterrupted: false };

export interface TestCount {
  readonly passed: number;
  readonly failed: number;
}

export function failedTests({ tests }: FileResult): readonly TestResult[] {
  return tests.filter(({ state }) => state === "failed");
}

export function countTests({ files, hasError, wasInterrupted }: RunResult): TestCount {
  const tests = files.flatMap((file) => file.tests);
  const passed = tests.filter(({ state }) => state === "passed").length;
  const brokenFiles = files.filter((file) => file.hasError && failedTests(file).length === 0);
  const failed = files.flatMap(failedTests).length + brokenFiles.length;
  const failedOutsideTests = failed === 0 && (hasError || wasInterrupted || passed === 0);
  return { passed, failed: failedOutsideTests ? 1 : failed };
}

/** Returns one line for each reason why tests were skipped. `reasons` is keyed by the tag that causes the skip. */
export function skippedLines(
  { files }: RunResult,
  {
    reasons,
    otherwise,
  }: { readonly reasons: ReadonlyMap<string, string>; readonly otherwise: string },
): readonly string[] {
  const skipped = files
    .flatMap(({ tests }) => tests)
    .filter(({ state }) => state !== "passed" && state !== "failed");
  const counts = new Map<string, number>();
  for (const { tags } of skipped) {
    const [reason = otherwise] = tags.flatMap((tag) => reasons.get(tag) ?? []);
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  return [...counts].map(([reason, count]) => `${count} skipped: ${reason}.`);
}

const SLOWEST_FILES = 20;

/** Lists the slowest files, with paths relative to `root`. */
export function slowestFileLines({ files }: RunResult, root: string): readonly string[] {
  return files
    .map(({ path, durationMs = 0 }) => ({ path: relative(root, path), durationMs }))
    .sort((a, b) => b.durationMs - a.durationMs)
    .slice(0, SLOWEST_FILES)
    .map(({ path, durationMs }) => `${(durationMs / 1_000).toFixed(0).padStart(4)} s  ${path}`);
}

export function summaryLine({ passed, failed }: TestCount): string {
  return `${passed} passed, ${failed} failed`;
}
