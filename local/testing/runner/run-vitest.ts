/** @module Runs Vitest in a child process, and returns its results. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { CLOUD_LOCALE_ENV, QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { tryReadJson } from "../../command-support/state-file.ts";
import { redisProgram } from "../../stack/dependencies/redis-server.ts";
import { CRASHED_RUN, type RunResult } from "./test-count.ts";

const ROOT = join(import.meta.dirname, "../../..");
/** The tests start hundreds of Node processes that load the same modules. */
const COMPILE_CACHE = join(ROOT, ".local", "compile-cache");
const STOP_SIGNALS = ["SIGINT", "SIGTERM"] as const;

export async function runVitest(args: readonly string[]): Promise<RunResult> {
  const reportDir = mkdtempSync(join(tmpdir(), "tests-"));
  const reportFile = join(reportDir, "report.json");
  const child = spawn(
    process.execPath,
    [
      join(ROOT, "node_modules", "vitest", "vitest.mjs"),
      "run",
      "--includeTaskLocation",
      `--reporter=${join(import.meta.dirname, "progress-reporter.ts")}`,
      `--reporter=${join(import.meta.dirname, "result-reporter.ts")}`,
      ...args,
    ],
    {
      cwd: ROOT,
      stdio: "inherit",
      env: {
        NODE_COMPILE_CACHE: COMPILE_CACHE,
        // esbuild is written in Go, and bundles faster with fewer garbage collections.
        GOGC: "400",
        ...process.env,
        ...CLOUD_LOCALE_ENV,
        ...QUIET_WRANGLER_ENV,
        // Tests that use another cache folder must still find a Redis that was unpacked into this one.
        PATH: [process.env["PATH"], dirname(redisProgram())].join(delimiter),
        TEST_REPORT_FILE: reportFile,
      },
    },
  );
  const stop = (signal: NodeJS.Signals) => child.kill(signal);
  for (const signal of STOP_SIGNALS) process.on(signal, stop);
  const exitCode = await new Promise<number | null>((resolve) => {
    child.once("error", () => resolve(1));
    child.once("exit", resolve);
  });
  for (const signal of STOP_SIGNALS) process.off(signal, stop);
  const run = tryReadJson<RunResult>(reportFile) ?? CRASHED_RUN;
  rmSync(reportDir, { recursive: true, force: true });
  return {
    files: run.files,
    // An error after the report was written shows only in the exit code.
    hasError: run.hasError || exitCode !== 0,
    wasInterrupted: run.wasInterrupted || child.killed,
  };
}
