/**
 * @module
 * `npm test`: runs the Vitest projects against a real redis-server. The last line is always `N passed, N failed`, and
 * the exit code is 0 only if none failed.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readCommandLine } from "../command-support/command-line.ts";
import { CLOUD_LOCALE_ENV, QUIET_WRANGLER_ENV } from "../command-support/shell-environment.ts";
import { ensureRedisServer } from "../stack/dependencies/redis-server.ts";
import { REQUIREMENTS } from "./requirements.ts";
import { countTests, skippedLines, summaryLine, type VitestReport } from "./test-count.ts";

const ROOT = join(import.meta.dirname, "../..");
/** The tests start hundreds of Node processes that load the same modules. */
const COMPILE_CACHE = join(ROOT, ".local", "compile-cache");

const { options, operands, passedOn } = readCommandLine({
  usage: "npm test",
  summary:
    "Runs the tests. If redis-server is missing, installs it first or prints the install command.",
  options: {
    all: {
      kind: "flag",
      help: "also run the slow end-to-end tests of the package and the commands",
    },
    project: {
      kind: "text",
      value: "NAME",
      help: "only the tests of this project: node, stores, alone, workerd, package or end-to-end",
    },
    "test-name": {
      kind: "text",
      value: "PATTERN",
      short: "t",
      help: "only tests whose name matches this regular expression",
    },
  },
  operands: { name: "files", help: "only test files whose path contains one of these strings" },
  passedOn: "for vitest",
});

const { all, project, "test-name": testName } = options;
/** A test that is selected by its file, name or project always runs. */
const omitsEndToEnd = !all && project === null && testName === null && operands.length === 0;

const reportDir = mkdtempSync(join(tmpdir(), "tests-"));
try {
  const reportFile = join(reportDir, "report.json");
  const exitCode = (await ensureRedisServer(log)) ? await runVitest(reportFile) : 1;
  const report = readReport(reportFile);
  const count = countTests(report, exitCode);
  process.exitCode = count.failed === 0 ? 0 : 1;
  logWhatDidNotRun(report);
  log(summaryLine(count));
} finally {
  rmSync(reportDir, { recursive: true, force: true });
}

function log(line: string): void {
  process.stdout.write(`${line}\n`);
}

function logWhatDidNotRun(report: VitestReport | null): void {
  const unmet = REQUIREMENTS.filter(({ isMet }) => !isMet);
  const reasons = new Map(unmet.map(({ tag, reason }) => [tag, reason]));
  const otherwise =
    testName === null ? "a setup step failed, or the run was stopped" : "not selected by -t";
  for (const line of skippedLines(report, { reasons, otherwise })) log(line);
  if (omitsEndToEnd) {
    log(
      "The end-to-end tests of the package and the commands were left out. To run everything: npm test -- --all",
    );
  }
}

function runVitest(reportFile: string): Promise<number> {
  const child = spawn(
    process.execPath,
    [
      join(ROOT, "node_modules", "vitest", "vitest.mjs"),
      "run",
      `--reporter=${join(ROOT, "local", "testing", "progress-reporter.ts")}`,
      `--reporter=${join(ROOT, "local", "testing", "result-reporter.ts")}`,
      ...(omitsEndToEnd ? ["--project", "!end-to-end", "--project", "!package"] : []),
      ...(project === null ? [] : ["--project", project]),
      ...(testName === null ? [] : ["--testNamePattern", testName]),
      ...passedOn,
      ...operands,
    ],
    {
      cwd: ROOT,
      stdio: "inherit",
      env: {
        NODE_COMPILE_CACHE: COMPILE_CACHE,
        ...process.env,
        ...CLOUD_LOCALE_ENV,
        ...QUIET_WRANGLER_ENV,
        TEST_REPORT_FILE: reportFile,
      },
    },
  );
  for (const name of ["SIGINT", "SIGTERM"] as const) process.on(name, () => child.kill(name));
  return new Promise((resolve) => {
    child.once("error", () => resolve(1));
    child.once("exit", (code) => resolve(code ?? 1));
  });
}

/** Returns `null` if Vitest exited before writing its report. */
function readReport(path: string): VitestReport | null {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as VitestReport;
  } catch {
    return null;
  }
}
