/** @module Passes the results to `npm test` through a temporary file. Vitest's JSON reporter would print that file's path. */
import { writeFileSync } from "node:fs";
import type { Reporter, TestModule } from "vitest/node";
import type { VitestReport } from "./test-count.ts";

// biome-ignore lint/style/noDefaultExport: Vitest loads a reporter from the default export
export default class ResultReporter implements Reporter {
  onTestRunEnd(files: readonly TestModule[]): void {
    const count = (state: "passed" | "failed") =>
      files.flatMap((file) => [...file.children.allTests(state)]).length;
    const report: VitestReport = {
      numPassedTests: count("passed"),
      numFailedTests: count("failed"),
      testResults: files.map((file) => ({
        status: file.state(),
        assertionResults: [...file.children.allTests()].map((test) => ({
          status: test.result().state,
          tags: test.tags,
        })),
      })),
    };
    writeFileSync(process.env["TEST_REPORT_FILE"] ?? "", JSON.stringify(report));
  }
}
