/** @module Runs the built-in generator (`loadtest/generator/`), in one process for all tasks of a session. */
import { type ChildProcess, fork } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { programPath } from "../../../local/command-support/install-location.ts";
import { exitWithThisProcess } from "../../../local/stack/supervisor/processes/exit-with-parent.ts";
import type { Job, Report } from "../../generator/messages.ts";
import { type Output, parseOutput } from "../../protocol/k6-output.ts";
import {
  ERROR_TEXT_MAX,
  endedEarly,
  type Generator,
  journeyEnvironment,
  type RunHooks,
} from "./generator.ts";

const NODE_FLAGS = [
  "--experimental-vm-modules",
  "--disable-warning=ExperimentalWarning",
  // Otherwise, V8 compacts each thread's heap eight seconds after the thread starts. Dozens of threads start together,
  // so this would stall a later load, and count against its pattern.
  "--no-memory-reducer",
];
/** Enough for one repeat. An evaluated script is never freed, so each load leaves some memory behind. */
const SESSIONS_PER_PROCESS_MAX = 12;

export function builtInGenerator(): Generator {
  const undici: { version: string } = createRequire(import.meta.url)("undici/package.json");
  // Starting 64 threads takes seconds, so a session takes over the process of the previous one.
  let spare: GeneratorProcess | null = null;
  const setSpare = (next: GeneratorProcess | null) => {
    spare?.close();
    spare = next;
  };
  return {
    name: "built-in",
    versions: { undici: undici.version },
    close: () => setSpare(null),
    open(script) {
      const generator = spare ?? new GeneratorProcess();
      spare = script.sharesProcess ? generator : null;
      generator.sessions += 1;
      const taskPath = join(generator.folder, "task.json");
      const job = { path: script.journey.path, env: journeyEnvironment(script, taskPath) };
      return {
        run(task, hooks) {
          writeFileSync(taskPath, JSON.stringify(task));
          return generator.run(job, hooks);
        },
        close() {
          if (script.sharesProcess) return;
          if (generator.sessions < SESSIONS_PER_PROCESS_MAX) setSpare(generator);
          else generator.close();
        },
      };
    },
  };
}

/** Starts with the first job. A job that fails ends the process, and the next job starts a new one. */
export class GeneratorProcess {
  /** A temporary folder, which is deleted by `close`. */
  readonly folder = mkdtempSync(join(tmpdir(), "kv-lab-"));
  /** The number of sessions that have used it. */
  sessions = 0;
  #child: ChildProcess | null = null;
  #stderr = "";

  /** @throws LoadFailedError */
  async run(job: Job, { signal, onStart, onOutput }: RunHooks = {}): Promise<Output> {
    const child = this.#child ?? this.#start();
    const lines: string[] = [];
    if (child.pid !== undefined) onStart?.(child.pid);
    const error = await new Promise<string | null>((resolve) => {
      const finish = (result: string | null) => {
        child.off("message", onReport).off("close", onEnd).off("error", onEnd);
        signal?.removeEventListener("abort", onEnd);
        resolve(result);
      };
      const onEnd = () => finish(this.#stderr);
      const onReport = (report: Report) => {
        for (const line of report.lines) lines.push(line);
        onOutput?.(parseOutput(report.lines.join("\n")));
        if (report.end !== undefined) finish(report.end.error);
      };
      child.on("message", onReport).on("close", onEnd).on("error", onEnd);
      signal?.addEventListener("abort", onEnd);
      if (signal?.aborted) onEnd();
      else child.send(job);
    });
    const output = parseOutput(lines.join("\n"));
    if (error === null) return output;
    this.#kill();
    throw endedEarly(output, error);
  }

  close(): void {
    this.#kill();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }

  #start(): ChildProcess {
    const child = fork(programPath("loadtest/generator/main"), {
      execArgv: NODE_FLAGS,
      env: { NODE_COMPILE_CACHE: join(this.folder, "cache"), ...process.env },
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      // In its own process group, so that Ctrl-C reaches only the lab, which can then clean up the data.
      detached: true,
    });
    exitWithThisProcess(child);
    this.#stderr = "";
    const appendError = (text: unknown) => {
      this.#stderr = `${this.#stderr}${text}`.slice(-ERROR_TEXT_MAX);
    };
    child.on("error", appendError).stderr?.on("data", appendError);
    this.#child = child;
    return child;
  }

  #kill(): void {
    this.#child?.kill("SIGKILL");
    this.#child = null;
  }
}
