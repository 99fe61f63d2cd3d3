/**
 * @module
 * A single run of a process, from spawn to exit, together with everything that it starts.
 *
 * The process gets its own process group, so that its children die with it, and so that Ctrl-C in the terminal reaches
 * only the supervisor, which stops the processes in order. It never outlives the supervisor.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync, statSync } from "node:fs";
import { CLOUD_LOCALE_ENV } from "../../../command-support/shell-environment.ts";
import { afterUnstalled } from "../../unstalled-timer.ts";
import { exitWithThisProcess, STOP_SIGNAL } from "./exit-with-parent.ts";
import { Channel, type ChildMessage } from "./ipc-channel.ts";
import { signal } from "./process-identity.ts";

const READY_TIMEOUT_MS = 60_000;
/** A log file larger than this is truncated on the next start. */
const LOG_MAX_BYTES = 1024 * 1024;
const LOG_TAIL_LINES = 5;

export interface Launch {
  readonly command: string;
  readonly args: readonly string[];
  /** The process's complete environment. Defaults to that of this process. */
  readonly env?: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** The file that receives stdout and stderr. By default they are inherited. */
  readonly logFile?: string;
  /** Discards the process's stdout. */
  readonly isQuiet?: boolean;
  /**
   * Resolves once the process is ready, and gives up when `exitController` is aborted. A rejection fails the start. If absent,
   * the process must be a Node child that reports readiness itself (see `ipc-channel.ts`).
   */
  readonly untilReady?: (exitSignal: AbortSignal) => Promise<void>;
  /** The time limit for becoming ready. Default: one minute. */
  readonly readyTimeoutMs?: number;
  /** Called after the process has exited. */
  readonly cleanUp?: () => void;
}

export class RunningProcess {
  readonly startedAtMs = performance.now();
  /** 0 if the process could not be spawned. */
  readonly pid: number;
  /** Resolves with a user-facing description of why the process exited. */
  readonly exited: Promise<string>;
  /** Resolves when the process is ready. Rejects with a user-facing error if it exits first or takes too long. */
  readonly ready: Promise<void>;
  readonly channel: Channel | null;
  readonly #child: ChildProcess;
  readonly #exitController = new AbortController();
  #failure: string | null = null;

  /** `onWorker` is called with the pid of each worker process that the child reports. */
  constructor(launch: Launch, onWorker: (pid: number) => void = () => {}) {
    this.#child = spawnDetached(launch);
    exitWithThisProcess(this.#child);
    this.pid = this.#child.pid ?? 0;
    this.channel = launch.untilReady === undefined ? new Channel(this.#child) : null;
    this.exited = new Promise((resolve) => {
      const end = (cause: string, isKilled = false) => {
        // The process's children may still be running. They share its group, so one signal kills them all.
        this.signalGroup("SIGKILL");
        launch.cleanUp?.();
        this.#exitController.abort();
        const omitsLogTail = isKilled && this.#failure === null;
        resolve(`${this.#failure ?? cause}${omitsLogTail ? "" : logTail(launch)}`);
      };
      this.#child.once("error", (error) => end(error.message));
      this.#child.once("exit", (code, name) =>
        end(name ?? `exit code ${code}`, name === "SIGKILL"),
      );
    });
    this.ready = this.#untilReady(launch, onWorker);
    this.ready.catch(() => undefined);
  }

  /** Signals the process and everything that it started. */
  signalGroup(name: NodeJS.Signals): void {
    if (this.pid !== 0 && !this.#exitController.signal.aborted) signal(-this.pid, name);
  }

  /** Signals the process to stop, and kills it after `graceMs`. Resolves when it has exited. */
  async stop(graceMs: number): Promise<void> {
    // A paused process would not act on the signal.
    this.signalGroup("SIGCONT");
    this.#child.kill(STOP_SIGNAL);
    const timeout = afterUnstalled(graceMs, () => this.signalGroup("SIGKILL"));
    await this.exited;
    timeout.cancel();
  }

  async kill(): Promise<void> {
    this.signalGroup("SIGKILL");
    await this.exited;
  }

  async #untilReady(launch: Launch, onWorker: (pid: number) => void): Promise<void> {
    const { untilReady, readyTimeoutMs = READY_TIMEOUT_MS } = launch;
    const { signal: exitSignal } = this.#exitController;
    const fail = (reason: string) => {
      this.#failure ??= reason;
      this.signalGroup("SIGKILL");
    };
    const timeout = setTimeout(
      () => fail(`it was not ready within ${readyTimeoutMs / 1000} s`),
      readyTimeoutMs,
    );
    try {
      await (untilReady?.(exitSignal) ?? this.#untilReadyMessage(onWorker));
    } catch (error) {
      fail(error instanceof Error ? error.message : String(error));
    }
    clearTimeout(timeout);
    if (!exitSignal.aborted && this.#failure === null) return;
    throw new Error(await this.exited);
  }

  /** Waits for the child's `ready` message. Also resolves if the child exits. */
  #untilReadyMessage(onWorker: (pid: number) => void): Promise<unknown> {
    return new Promise((resolve) => {
      void this.exited.then(resolve);
      this.#child.on("message", (message: ChildMessage) => {
        if (message.type === "failed") this.#failure = message.message;
        if (message.type !== "ready") return;
        if (message.workerPid !== undefined) onWorker(message.workerPid);
        resolve(undefined);
      });
    });
  }
}

function spawnDetached(launch: Launch): ChildProcess {
  const { command, args, env = process.env, cwd, logFile, isQuiet = false, untilReady } = launch;
  const log = logFile === undefined ? "inherit" : openLog(logFile);
  const channel = untilReady === undefined ? (["ipc"] as const) : [];
  try {
    return spawn(command, args, {
      detached: true,
      stdio: ["ignore", isQuiet ? "ignore" : log, log, ...channel],
      env: { ...env, ...CLOUD_LOCALE_ENV },
      cwd,
    });
  } finally {
    if (log !== "inherit") closeSync(log);
  }
}

function logTail({ logFile }: Launch): string {
  if (logFile === undefined || !existsSync(logFile)) return "";
  const lines = readFileSync(logFile, "utf8").trimEnd().split("\n").slice(-LOG_TAIL_LINES);
  return `\nLast lines of ${logFile}:\n${lines.join("\n")}`;
}

function openLog(path: string): number {
  const sizeBytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  return openSync(path, sizeBytes > LOG_MAX_BYTES ? "w" : "a", 0o600);
}
