import { describe, it } from "vitest";
import {
  CRASHED_RUN,
  countTests,
  type FileResult,
  skippedLines,
  slowestFileLines,
  summaryLine,
  type TestResult,
} from "./test-count.ts";

const test = (state: TestResult["state"], ...tags: string[]) => ({ name: "test", state, tags });
const file = (...tests: TestResult[]) => ({ path: "x.test.ts", hasError: false, tests });
const run = (...files: FileResult[]) => ({ files, hasError: false, wasInterrupted: false });

const passed = file(test("passed"), test("passed"));
const failed = file(test("failed"));

describe("countTests", () => {
  it("counts the tests of all files", ({ expect }) => {
    expect(countTests(run(passed, failed))).toEqual({ passed: 2, failed: 1 });
    expect(countTests(run(passed, passed))).toEqual({ passed: 4, failed: 0 });
  });

  it("counts a file that failed to load, in addition to the failed tests", ({ expect }) => {
    const broken = { ...file(), hasError: true };
    expect(countTests(run(passed, broken, failed))).toEqual({ passed: 2, failed: 2 });
  });

  it("counts a crash before any report as a failure", ({ expect }) => {
    expect(countTests(CRASHED_RUN)).toEqual({ passed: 0, failed: 1 });
  });

  it("counts an error outside of every test as a failure", ({ expect }) => {
    expect(countTests({ ...run(passed), hasError: true })).toEqual({ passed: 2, failed: 1 });
  });

  it("counts an interruption as a failure", ({ expect }) => {
    expect(countTests({ ...run(passed), wasInterrupted: true })).toEqual({ passed: 2, failed: 1 });
  });

  it("counts a run without any test as a failure", ({ expect }) => {
    expect(countTests(run())).toEqual({ passed: 0, failed: 1 });
  });
});

describe("skippedLines", () => {
  it("counts the skipped tests for each reason", ({ expect }) => {
    const mixed = file(
      test("skipped", "linux", "browser"),
      test("skipped", "browser"),
      test("skipped", "linux"),
      test("passed", "linux"),
      test("failed"),
    );
    const causes = { reasons: new Map([["browser", "no Chromium"]]), otherwise: "filtered" };
    expect(skippedLines(run(mixed), causes)).toEqual([
      "2 skipped: no Chromium.",
      "1 skipped: filtered.",
    ]);
    expect(skippedLines(run(passed), causes)).toEqual([]);
  });
});

describe("summaryLine", () => {
  it("is the summary line that CI parses", ({ expect }) => {
    expect(summaryLine({ passed: 12, failed: 3 })).toBe("12 passed, 3 failed");
  });
});

it("lists the twenty slowest files, slowest first", ({ expect }) => {
  const files = Array.from({ length: 25 }, (_, at) => {
    return { path: `/root/${at}.test.ts`, hasError: false, tests: [], durationMs: 1_000 * at };
  });
  const lines = slowestFileLines({ files, hasError: false, wasInterrupted: false }, "/root");
  expect([lines.length, lines[0], lines.at(-1)]).toEqual([
    20,
    "  24 s  24.test.ts",
    "   5 s  5.test.ts",
  ]);
});
