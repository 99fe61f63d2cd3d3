/**
 * @module
 * No process outlives the one that started it, however that ends.
 *
 * Redis and Postgres do not watch their parent, and a process that was killed with SIGKILL cannot tell anybody. So a process
 * that starts others keeps one shell beside it, the guard, and writes their pids into a pipe. The system closes the pipe when
 * the process ends. The guard then stops all that are on the last line.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { Socket } from "node:net";
import type { Writable } from "node:stream";
import { parentOf, procFile } from "./process-identity.ts";

/** Redis, Postgres and Node all take it as: save your data and exit. After SIGTERM, Postgres would wait for its clients. */
export const STOP_SIGNAL = "SIGINT";

/** Wakes a paused process, asks it to stop, and waits up to 5 s. Then it kills what is left of its process group. */
const GUARD = `
while read -r line; do pids=$line; done
for pid in $pids; do (
  kill -CONT -$pid; kill -INT $pid
  tenths=0
  while [ $tenths -lt 50 ] && kill -0 $pid; do sleep 0.1; tenths=$((tenths + 1)); done
  kill -KILL -$pid $pid
) & done`;

const LOOK_EVERY_MS = 300;

const guarded = new Set<number>();
let toGuard: Writable | null = null;

/** Call it right after `spawn`. */
export function exitWithThisProcess(child: ChildProcess): void {
  const { pid } = child;
  if (pid === undefined) return;
  guarded.add(pid);
  tellGuard();
  child.once("exit", () => {
    guarded.delete(pid);
    tellGuard();
  });
}

function tellGuard(): void {
  toGuard ??= startGuard();
  toGuard.write(`${[...guarded].join(" ")}\n`);
}

function startGuard(): Writable {
  // Detached: Ctrl-C, or a kill of our process group, must not reach it.
  const guard = spawn("/bin/sh", ["-c", GUARD], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  const forget = () => {
    toGuard = null;
  };
  guard.once("error", forget).once("exit", forget).unref();
  guard.stdin.on("error", () => undefined);
  if (guard.stdin instanceof Socket) guard.stdin.unref();
  return guard.stdin;
}

/**
 * npm keeps no guard, and a signal to npm alone does not reach its script. So a script looks for itself: `gone` is called
 * once, when npm or its shell is gone. A process that npm did not start may outlive the shell that started it.
 */
export function whenLauncherGone(gone: () => void): void {
  const { npm_lifecycle_event: script } = process.env;
  if (script === undefined) return;
  const launcher = process.ppid;
  // npm runs a script through `sh -c`. Outside of Linux that shell is not recognized.
  const isShell = procFile(`${launcher}/cmdline`).split("\0")[1] === "-c";
  const above = isShell ? parentOf(launcher) : null;
  const timer = setInterval(() => {
    if (process.ppid === launcher && (above === null || parentOf(launcher) === above)) return;
    clearInterval(timer);
    gone();
  }, LOOK_EVERY_MS);
  timer.unref();
}
