/**
 * @module
 * Runs the user's command, and ends whatever it has started.
 *
 * 1. It has a process group of its own. So Ctrl-C reaches it once, from here, and its children can be found.
 * 2. On Linux, a child that has left the group is found by a variable in its environment that identifies the run.
 * 3. What does not end within 5 s of being asked is killed.
 */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { exitWithThisProcess } from "../supervisor/processes/exit-with-parent.ts";
import { groupOf, signal, startedWith } from "../supervisor/processes/process-identity.ts";

const RUN_VARIABLE = "EDGE_KV_PATTERNS_RUN";
const GRACE_MS = 5000;
const POLL_MS = 25;
/** As shells have them. */
const EXIT_CANNOT_RUN = 126;
const EXIT_NOT_FOUND = 127;
const EXIT_SIGNAL_BASE = 128;

export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Its reason is the name of the signal to pass on. */
  readonly stopped: AbortSignal;
  readonly say: (line: string) => void;
  /** Receives what it writes to stdout. Without this, it inherits stdout. */
  readonly onOutput?: (text: string) => void;
}

/** Resolves with its exit code, when it and its children have ended. */
export async function runCommand(command: Command): Promise<number> {
  const { program, args, env, stopped, say, onOutput } = command;
  const run = randomUUID();
  const child = spawn(program, args, {
    env: { ...env, [RUN_VARIABLE]: run },
    stdio: ["inherit", onOutput ? "pipe" : "inherit", "inherit"],
    detached: true,
  });
  if (onOutput) child.stdout?.setEncoding("utf8").on("data", onOutput);
  exitWithThisProcess(child);
  const { pid } = child;
  if (pid === undefined) {
    const [{ code }] = (await once(child, "error")) as [NodeJS.ErrnoException];
    say(
      code === "ENOENT"
        ? `${program}: command not found`
        : `${program} cannot be run (${code}). Check that it is an executable file.`,
    );
    return code === "ENOENT" ? EXIT_NOT_FOUND : EXIT_CANNOT_RUN;
  }
  const onResize = () => signal(-pid, "SIGWINCH");
  const onStop = () => {
    signal(-pid, stopped.reason);
    setTimeout(() => child.kill("SIGKILL"), GRACE_MS).unref();
  };
  process.on("SIGWINCH", onResize);
  stopped.addEventListener("abort", onStop);
  const [code, name] = (await once(child, "exit")) as [number, null] | [null, NodeJS.Signals];
  process.off("SIGWINCH", onResize);
  stopped.removeEventListener("abort", onStop);
  await endChildren(pid, { mark: `${RUN_VARIABLE}=${run}`, wereAsked: stopped.aborted });
  return name === null ? code : exitCodeOf(name);
}

/** Of a program that this signal has ended. */
export function exitCodeOf(name: NodeJS.Signals): number {
  return EXIT_SIGNAL_BASE + constants.signals[name];
}

async function endChildren(
  group: number,
  { mark, wereAsked }: { readonly mark: string; readonly wereAsked: boolean },
): Promise<void> {
  // On Linux not by the group: its zombies would count, and many containers never remove those.
  const left = () =>
    process.platform === "linux" ? startedWith(mark) : signal(-group, "SIGCONT") ? [-group] : [];
  // A second signal would interrupt those of the group that are cleaning up.
  const isAsked = (pid: number) => wereAsked && (groupOf(pid) ?? group) === group;
  for (const pid of left()) if (!isAsked(pid)) signal(pid, "SIGTERM");
  const untilMs = performance.now() + GRACE_MS;
  while (left().length > 0 && performance.now() < untilMs) await sleep(POLL_MS);
  for (const pid of [-group, ...left()]) signal(pid, "SIGKILL");
}
