/**
 * @module
 * Runs the user's command, then terminates any processes that it left behind.
 *
 * 1. The command has its own process group, so Ctrl-C reaches it only once, forwarded from here, and its children can
 *    be found.
 * 2. On Linux, a child that has left the group is found by an environment variable that identifies the run.
 * 3. A task runner such as Turborepo removes that variable too, so stopping also ends the command's descendants.
 * 4. A process that is still running 5 s after being signaled is killed.
 */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { constants } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { certificateEnv } from "../../stack/dependencies/ca-certificates.ts";
import { exitWithThisProcess } from "../../stack/supervisor/processes/exit-with-parent.ts";
import {
  descendantPids,
  findPidsByEnv,
  identify,
  isRunning,
  type ProcessIdentity,
  processGroup,
  signal,
} from "../../stack/supervisor/processes/process-identity.ts";

const RUN_VARIABLE = "EDGE_KV_PATTERNS_RUN";
const GRACE_MS = 5000;
const POLL_MS = 25;
/** The exit codes that shells use. */
const EXIT_CANNOT_RUN = 126;
const EXIT_NOT_FOUND = 127;
const EXIT_SIGNAL_BASE = 128;

export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Stops the command. The abort reason is the name of the signal to forward. */
  readonly stopped: AbortSignal;
  readonly log: (line: string) => void;
  /** Receives the command's stdout. If omitted, the command inherits stdout. */
  readonly onOutput?: (text: string) => void;
}

/** Resolves with the command's exit code once the command and its children have exited. */
export async function runCommand(command: Command): Promise<number> {
  const { program, args, env, stopped, log, onOutput } = command;
  const run = randomUUID();
  const child = spawn(program, args, {
    env: { ...env, ...certificateEnv(env), [RUN_VARIABLE]: run },
    stdio: ["inherit", onOutput ? "pipe" : "inherit", "inherit"],
    detached: true,
  });
  if (onOutput) child.stdout?.setEncoding("utf8").on("data", onOutput);
  exitWithThisProcess(child);
  const { pid } = child;
  if (pid === undefined) {
    const [{ code }] = (await once(child, "error")) as [NodeJS.ErrnoException];
    const isMissing = code === "ENOENT" || isMissingFromPath(command);
    log(
      isMissing
        ? `${program}: command not found`
        : `${program} cannot be run (${code}). Check that it is an executable file.`,
    );
    return isMissing ? EXIT_NOT_FOUND : EXIT_CANNOT_RUN;
  }
  const onResize = () => signal(-pid, "SIGWINCH");
  let descendants: readonly ProcessIdentity[] = [];
  const onStop = () => {
    descendants = descendantPids(pid).flatMap((one) => identify(one) ?? []);
    signal(-pid, stopped.reason);
    setTimeout(() => child.kill("SIGKILL"), GRACE_MS).unref();
  };
  process.on("SIGWINCH", onResize);
  stopped.addEventListener("abort", onStop);
  const [code, name] = (await once(child, "exit")) as [number, null] | [null, NodeJS.Signals];
  process.off("SIGWINCH", onResize);
  stopped.removeEventListener("abort", onStop);
  await terminateChildren(pid, {
    mark: `${RUN_VARIABLE}=${run}`,
    descendants,
    wereSignaled: stopped.aborted,
  });
  return name === null ? code : exitCodeForSignal(name);
}

/** If PATH has a folder that the user cannot search, a missing program fails with EACCES instead of ENOENT. */
function isMissingFromPath({ program, env: { PATH = "" } }: Command): boolean {
  if (program.includes("/")) return false;
  return !PATH.split(delimiter).some((folder) => existsSync(join(folder, program)));
}

/** Returns the exit code of a program that was terminated by this signal. */
export function exitCodeForSignal(name: NodeJS.Signals): number {
  return EXIT_SIGNAL_BASE + constants.signals[name];
}

interface Children {
  readonly mark: string;
  readonly descendants: readonly ProcessIdentity[];
  readonly wereSignaled: boolean;
}

async function terminateChildren(
  group: number,
  { mark, descendants, wereSignaled }: Children,
): Promise<void> {
  // On Linux, find processes by the environment marker rather than by group. A group lookup would include zombies,
  // which many containers never reap.
  const listMembers = () =>
    process.platform === "linux" ? findPidsByEnv(mark) : signal(-group, "SIGCONT") ? [-group] : [];
  const listRemainingPids = () => [
    ...new Set([...listMembers(), ...descendants.filter(isRunning).map(({ pid }) => pid)]),
  ];
  // A second signal would interrupt the group members that are already cleaning up.
  const isSignaled = (pid: number) => wereSignaled && (processGroup(pid) ?? group) === group;
  for (const pid of listRemainingPids()) if (!isSignaled(pid)) signal(pid, "SIGTERM");
  const deadlineMs = performance.now() + GRACE_MS;
  while (listRemainingPids().length > 0 && performance.now() < deadlineMs) await sleep(POLL_MS);
  for (const pid of [-group, ...listRemainingPids()]) signal(pid, "SIGKILL");
}
