/**
 * @module
 * `npm test`: runs all Vitest projects against a real redis-server. The last line is always `N passed, N failed`, and
 * the exit code is 0 only if none failed.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readCommandLine } from "./command/command-line.ts";
import { CLOUD_LOCALE_ENV, QUIET_WRANGLER_ENV } from "./command/shell-environment.ts";
import { countTests, summaryLine, type VitestReport } from "./command/test-count.ts";
import { ensureRedisServer } from "./doctor/redis-server.ts";

const ROOT = join(import.meta.dirname, "..");
/** The tests start hundreds of Node processes that load the same modules. */
const COMPILE_CACHE = join(ROOT, ".local", "compile-cache");

const { options, operands, passedOn } = readCommandLine({
  usage: "npm test",
  summary:
    "Runs the tests. If redis-server is missing, installs it first or prints the install command.",
  options: {
    project: {
      kind: "text",
      value: "NAME",
      help: "only the tests of this project: node, stores, alone, workerd or package",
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

const reportDir = mkdtempSync(join(tmpdir(), "tests-"));
try {
  const reportFile = join(reportDir, "report.json");
  const exitCode = (await ensureRedisServer(say)) ? await runVitest(reportFile) : 1;
  const count = countTests(readReport(reportFile), exitCode);
  process.exitCode = count.failed === 0 ? 0 : 1;
  say(summaryLine(count));
} finally {
  rmSync(reportDir, { recursive: true, force: true });
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function runVitest(reportFile: string): Promise<number> {
  const { project, "test-name": testName } = options;
  const child = spawn(
    process.execPath,
    [
      join(ROOT, "node_modules", "vitest", "vitest.mjs"),
      "run",
      "--reporter=default",
      "--reporter=json",
      `--outputFile.json=${reportFile}`,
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
