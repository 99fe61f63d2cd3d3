import { describe, it } from "vitest";
import { countTests, skippedLines, summaryLine } from "./test-count.ts";

const passed = { status: "passed", assertionResults: [{ status: "passed" }] };

describe("countTests", () => {
  it("reports vitest's counts", ({ expect }) => {
    const failedFile = { status: "failed", assertionResults: [{ status: "failed" }] };
    const report = { numPassedTests: 7, numFailedTests: 1, testResults: [passed, failedFile] };
    expect(countTests(report, 1)).toEqual({ passed: 7, failed: 1 });
    const allPassed = { numPassedTests: 7, numFailedTests: 0, testResults: [passed] };
    expect(countTests(allPassed, 0)).toEqual({ passed: 7, failed: 0 });
  });

  it("counts a file that failed to load, in addition to the failed tests", ({ expect }) => {
    const broken = { status: "failed", assertionResults: [] };
    const failedFile = { status: "failed", assertionResults: [{ status: "failed" }] };
    const testResults = [passed, broken, failedFile];
    const report = { numPassedTests: 7, numFailedTests: 1, testResults };
    expect(countTests(report, 1)).toEqual({ passed: 7, failed: 2 });
  });

  it("counts a crash before any report as a failure", ({ expect }) => {
    expect(countTests(null, 1)).toEqual({ passed: 0, failed: 1 });
    expect(countTests(null, 0)).toEqual({ passed: 0, failed: 1 });
  });

  it("counts an error outside of every test as a failure", ({ expect }) => {
    const report = { numPassedTests: 7, numFailedTests: 0, testResults: [passed] };
    expect(countTests(report, 1)).toEqual({ passed: 7, failed: 1 });
  });

  it("counts a run without any test as a failure", ({ expect }) => {
    const report = { numPassedTests: 0, numFailedTests: 0, testResults: [] };
    expect(countTests(report, 0)).toEqual({ passed: 0, failed: 1 });
  });
});

describe("skippedLines", () => {
  it("counts the skipped tests for each reason", ({ expect }) => {
    const assertionResults = [
      { status: "skipped", tags: ["linux", "browser"] },
      { status: "skipped", tags: ["browser"] },
      { status: "skipped", tags: ["linux"] },
      { status: "passed", tags: ["linux"] },
      { status: "failed", tags: [] },
    ];
    const testResults = [{ status: "failed", assertionResults }];
    const report = { numPassedTests: 1, numFailedTests: 1, testResults };
    const causes = { reasons: new Map([["browser", "no Chromium"]]), otherwise: "filtered" };
    expect(skippedLines(report, causes)).toEqual([
      "2 skipped: no Chromium.",
      "1 skipped: filtered.",
    ]);
    expect(skippedLines({ ...report, testResults: [passed] }, causes)).toEqual([]);
  });
});

describe("summaryLine", () => {
  it("is the summary line that CI parses", ({ expect }) => {
    expect(summaryLine({ passed: 12, failed: 3 })).toBe("12 passed, 3 failed");
  });
});
