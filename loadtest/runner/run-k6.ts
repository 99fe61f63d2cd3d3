/**
 * @module
 * Runs k6, the load generator, for one task of a journey. URLs and keys are passed in the environment, because
 * command-line arguments are visible to every user of the machine. k6 writes its output to a file, so it never blocks
 * on a slow reader.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { exitWithThisProcess } from "../../local/supervisor/processes/exit-with-parent.ts";
import type { DiscoveredJourney } from "../plan/discover.ts";
import { type Output, parseOutput, reportsRejectedSetup } from "../protocol/k6-output.ts";
import type { Task } from "../protocol/tasks.ts";
import type { Target } from "./target.ts";

const ERROR_TEXT_MAX = 4_000;
const PROGRESS_INTERVAL_MS = 1_000;
const QUIET_FLAGS = [
  "--quiet",
  "--no-usage-report",
  "--summary-mode=disabled",
  "--address=localhost:0",
];

export interface GeneratorOptions {
  readonly k6Path: string;
  readonly journey: DiscoveredJourney;
  readonly target: Target;
  /** Unique ID that the journey includes in the name of everything that it creates. */
  readonly runId: string;
  readonly seed: number;
}

export interface RunHooks {
  /** Aborting kills k6. */
  readonly signal?: AbortSignal | undefined;
  readonly onStart?: (pid: number) => void;
  /** Called once a second with the number of lines so far. */
  readonly onLines?: (count: number) => void;
}

/** k6 did not complete its task. The message contains k6's output. */
export class LoadFailedError extends Error {
  override readonly name = "LoadFailedError";

  /** Whether the service rejected the setup. Otherwise, k6 or the network may be at fault. */
  get isRejected(): boolean {
    return reportsRejectedSetup(this.message);
  }
}

/** @throws LoadFailedError if k6 fails or is killed */
export async function runK6(
  options: GeneratorOptions,
  task: Task,
  { signal, onStart, onLines }: RunHooks = {},
): Promise<Output> {
  const folder = mkdtempSync(join(tmpdir(), "kv-lab-"));
  const [taskPath, linesPath] = [join(folder, "task.json"), join(folder, "lines.txt")];
  writeFileSync(taskPath, JSON.stringify(task));
  writeFileSync(linesPath, "");
  const child = spawn(
    options.k6Path,
    [
      "run",
      ...QUIET_FLAGS,
      "--log-format=raw",
      "--console-output",
      linesPath,
      options.journey.path,
    ],
    {
      env: environment(options, taskPath),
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
  const progress = setInterval(
    () => onLines?.(countLines(readFileSync(linesPath))),
    PROGRESS_INTERVAL_MS,
  );
  const code = await new Promise((resolve) => child.once("close", resolve));
  clearInterval(progress);
  const output = parseOutput(readFileSync(linesPath, "utf8"));
  rmSync(folder, { recursive: true, force: true });
  if (code === 0) return output;
  const k6Output = [...output.notes, errors.trim()].join("\n");
  throw new LoadFailedError(`k6 exited before the load was complete. Its output:\n${k6Output}`);
}

function environment({ target, runId, seed }: GeneratorOptions, taskPath: string) {
  // Variables such as K6_VUS would override the journey's options.
  const inheritedVariables = Object.entries(process.env).filter(
    ([name]) => !name.startsWith("K6_"),
  );
  return {
    // With one caller, k6 has a small heap. By default it would pause for garbage collection every 60 requests, which
    // inflates the P99.
    GOGC: "800",
    ...Object.fromEntries(inheritedVariables),
    KV_LAB_URL: target.url,
    KV_LAB_KEY: target.key,
    KV_LAB_RUN: runId,
    KV_LAB_SEED: String(seed),
    KV_LAB_TASK: taskPath,
  };
}

function countLines(bytes: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(10); at !== -1; at = bytes.indexOf(10, at + 1)) count += 1;
  return count;
}
