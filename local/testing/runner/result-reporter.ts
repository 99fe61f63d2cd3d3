/** @module Passes the results to `npm test` through a temporary file. Vitest's JSON reporter would print that file's path. */
import { readFileSync, writeFileSync } from "node:fs";
import type { Reporter, TestCase, TestModule, TestRunEndReason } from "vitest/node";
import { isRace } from "./races.ts";
import type { FileResult, RunResult, TestResult } from "./test-count.ts";

// biome-ignore lint/style/noDefaultExport: Vitest loads a reporter from the default export
export default class ResultReporter implements Reporter {
  onTestRunEnd(
    files: readonly TestModule[],
    unhandledErrors: readonly unknown[],
    reason: TestRunEndReason,
  ): void {
    const run: RunResult = {
      files: files.map(fileResult),
      hasError: unhandledErrors.length > 0,
      wasInterrupted: reason === "interrupted",
    };
    writeFileSync(process.env["TEST_REPORT_FILE"] ?? "", JSON.stringify(run));
    // The report has all failures so far, which leaves the exit code for later errors, such as in a teardown.
    process.exitCode = 0;
  }
}

function fileResult(file: TestModule): FileResult {
  return {
    path: file.moduleId,
    hasError: [file, ...file.children.allSuites()].some((suite) => suite.errors().length > 0),
    tests: [...file.children.allTests()].map(testResult),
    durationMs: file.diagnostic().duration,
  };
}

function testResult(test: TestCase): TestResult {
  const { tags, module: file, location } = test;
  const { state } = test.result();
  const result = { name: `${file.relativeModuleId} > ${test.fullName}`, state, tags };
  if (state !== "failed") return result;
  const source = readFileSync(file.moduleId, "utf8");
  return { ...result, isRace: isRace({ ...result, source, line: location?.line }) };
}
