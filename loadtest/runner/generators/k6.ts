/**
 * @module
 * Runs k6, once for each task of a journey. k6 writes its output to a file, so it never blocks on a slow reader.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { K6 } from "../../../local/cli/doctor/k6.ts";
import { exitWithThisProcess } from "../../../local/stack/supervisor/processes/exit-with-parent.ts";
import { type Output, parseOutput } from "../../protocol/k6-output.ts";
import type { Task } from "../../protocol/tasks.ts";
import {
  ERROR_TEXT_MAX,
  endedEarly,
  type Generator,
  journeyEnvironment,
  type RunHooks,
  type Script,
} from "./generator.ts";

const PROGRESS_INTERVAL_MS = 1_000;
const QUIET_FLAGS = [
  "--quiet",
  "--no-usage-report",
  "--summary-mode=disabled",
  "--address=localhost:0",
];

/**
 * With one caller, k6 has a small heap. By default it would pause for garbage collection every 60 requests, which
 * inflates the P99.
 */
const GO_SETTINGS = { GOGC: "800" };

export const k6Generator = ({ path, version }: K6): Generator => ({
  name: "k6",
  versions: { k6: version },
  open: (script) => ({ run: (task, hooks) => runK6(path, script, task, hooks), close() {} }),
  close() {},
});

async function runK6(
  k6Path: string,
  script: Script,
  task: Task,
  { signal, onStart, onOutput }: RunHooks = {},
): Promise<Output> {
  const folder = mkdtempSync(join(tmpdir(), "kv-lab-"));
  const [taskPath, linesPath] = [join(folder, "task.json"), join(folder, "lines.txt")];
  writeFileSync(taskPath, JSON.stringify(task));
  writeFileSync(linesPath, "");
  const child = spawn(
    k6Path,
    ["run", ...QUIET_FLAGS, "--log-format=raw", "--console-output", linesPath, script.journey.path],
    {
      env: { ...GO_SETTINGS, ...journeyEnvironment(script, taskPath) },
      stdio: ["ignore", "ignore", "pipe"],
      // Run k6 in its own process group, so that Ctrl-C reaches only the lab, which can then clean up the data.
      detached: true,
      signal,
      killSignal: "SIGKILL",
    },
  );
  exitWithThisProcess(child);
  let errors = "";
  const appendError = (text: unknown) => {
    errors = `${errors}${text}`.slice(-ERROR_TEXT_MAX);
  };
  child.on("error", appendError).stderr.on("data", appendError);
  if (child.pid !== undefined) onStart?.(child.pid);
  let reportedBytes = 0;
  const reportOutput = () => {
    const bytes = readFileSync(linesPath);
    const end = bytes.lastIndexOf("\n") + 1;
    onOutput?.(parseOutput(bytes.toString("utf8", reportedBytes, end)));
    reportedBytes = end;
  };
  const progress = setInterval(reportOutput, PROGRESS_INTERVAL_MS);
  const code = await new Promise((resolve) => child.once("close", resolve));
  clearInterval(progress);
  reportOutput();
  const output = parseOutput(readFileSync(linesPath, "utf8"));
  rmSync(folder, { recursive: true, force: true });
  if (code !== 0 || output.exceptions.length > 0)
    throw endedEarly(output, output.exceptions[0] ?? errors);
  // k6 logs its own warnings and errors there, even if it exits with 0.
  onOutput?.(parseOutput(errors));
  return output;
}
