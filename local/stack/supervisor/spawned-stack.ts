/**
 * @module
 * Runs `npm start` as a child process that exits with this one. Used by the lab and by tests.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { CommandError } from "../../command-support/command-error.ts";
import { programPath } from "../../command-support/install-location.ts";
import { throwIfStopped } from "../../command-support/stop-signals.ts";
import { readStack, type StackFile } from "../stack-file.ts";
import type { PortBases } from "./ports.ts";
import { exitWithThisProcess, STOP_SIGNAL } from "./processes/exit-with-parent.ts";

const READY_TIMEOUT_MS = 120_000;
const READY_POLL_MS = 25;
const STOP_TIMEOUT_MS = 10_000;
const OUTPUT_MAX_CHARS = 64 * 1024;

export interface StartArguments {
  readonly bases: PortBases;
  readonly dataDir: string;
  /** Additional arguments for `npm start`. */
  readonly more?: readonly string[];
  /** Path of a program to run instead, which must accept the same arguments. */
  readonly program?: string;
  /** Variables to add to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
}

export interface SpawnedStack {
  readonly process: ChildProcess;
  /** Returns the tail of the stack's output so far. */
  output(): string;
  /**
   * Resolves once the stack is ready. Otherwise stops it and rejects with its output, or with `RunStoppedError` if
   * `stopped` was aborted.
   */
  ready(stopped?: AbortSignal): Promise<StackFile>;
  /** Stops the stack as Ctrl-C would, and resolves when it has exited. */
  stop(): Promise<void>;
}

/** The local stack did not start. The message contains its output. */
export class StackStartError extends CommandError {
  override readonly name = "StackStartError";
}

/** Returns immediately. Use `ready` to wait for the stack. */
export function spawnStack(options: StartArguments): SpawnedStack {
  const { bases, dataDir, more = [], program = programPath("local/cli/start"), env = {} } = options;
  const ports = ["--port", String(bases.port), "--redis-port", String(bases.redisPort)];
  const child = spawn(process.execPath, [program, ...ports, "--data", dataDir, ...more], {
    stdio: ["ignore", "pipe", "pipe"],
    // Give the stack its own process group, so that Ctrl-C reaches only this process, which then stops the stack in
    // order.
    detached: true,
    env: { ...process.env, ...env },
  });
  exitWithThisProcess(child);
  let outputTail = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      outputTail = (outputTail + text).slice(-OUTPUT_MAX_CHARS);
    });
  }
  const exited = new Promise((resolve) => child.once("exit", resolve));
  const stop = async () => {
    child.kill(STOP_SIGNAL);
    const timeout = setTimeout(() => child.kill("SIGKILL"), STOP_TIMEOUT_MS);
    await exited;
    clearTimeout(timeout);
  };
  const ready = async (stopped = new AbortController().signal) => {
    const deadlineMs = performance.now() + READY_TIMEOUT_MS;
    const isAlive = () => child.exitCode === null && child.signalCode === null;
    while (isAlive() && !stopped.aborted && performance.now() < deadlineMs) {
      const stack = readStack(dataDir);
      if (stack !== null && stack.pid === child.pid) return stack;
      await sleep(READY_POLL_MS);
    }
    await stop();
    throwIfStopped(stopped);
    throw new StackStartError(`The local stack did not start:\n${outputTail.trim()}`);
  };
  return { process: child, output: () => outputTail, ready, stop };
}
