/**
 * @module
 * Finds and watches the `wrangler dev` that runs the build hook. The hook gets none of Wrangler's options, and Wrangler's
 * API runs it too, so only the process tree shows what the user typed.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isWindows } from "../../../command-support/native-windows.ts";
import type { StackFile } from "../../../stack/stack-file.ts";
import {
  childPids,
  identify,
  isRunning,
  type ProcessIdentity,
  parentPid,
  processArguments,
  signal,
} from "../../../stack/supervisor/processes/process-identity.ts";

const ANCESTORS_MAX = 8;
const POLL_MS = 250;
const WRANGLER_CLI = /\/wrangler-dist\/cli\.js$/;
/** The processes between a user's shell and Wrangler's CLI: npm or npx, its shell, and Wrangler's own wrapper script. */
const LAUNCHER =
  /^npm run dev\b|^(?:npm exec|\S*sh -c) ["']?wrangler\b[^&;|]*$|^\S*node .*bin\/wrangler(?:\.js)? /;

export interface WranglerProcess {
  readonly pid: number;
  readonly args: readonly string[];
}

/** Returns the Wrangler command whose build this process belongs to, or null. */
export function findWrangler(): WranglerProcess | null {
  if (isWindows()) return null;
  for (const pid of ancestors(process.pid)) {
    const args = wranglerArguments(pid);
    if (args !== null) return { pid, args };
  }
  return null;
}

/** Whether this is the first build of a bare `wrangler dev`. By the time of a rebuild, it has read its variables. */
export function isStartingBareDev({ pid, args }: WranglerProcess): boolean {
  return isBareDev(args) && runtimes(pid).length === 0;
}

/** Whether these arguments certainly upload nothing. */
export function isDryRun(args: readonly string[]): boolean {
  const at = args.findLastIndex((arg) => /^--(?:no-)?dry-?run/i.test(arg));
  return ["--dry-run", "--dry-run=true"].includes(args[at] ?? "") && args[at + 1] !== "false";
}

/** Returns a warning if the stack's own Worker already runs in Wrangler. */
export function secondWranglerWarning({ worker, url }: StackFile): string | null {
  return wranglerArguments(worker.pid) !== null
    ? `Another wrangler dev already serves this checkout at ${url}. Each runs its own Durable Objects on the same data, so stop one of them with Ctrl-C.`
    : null;
}

/** Whether these arguments run the Worker on this machine, with the variables in `.dev.vars`. */
export function isBareDev(args: readonly string[]): boolean {
  const words = args.flatMap((arg) => arg.split("="));
  const isRemote = words.some(
    (word, at) => ["--remote", "-r"].includes(word) && words[at + 1] !== "false",
  );
  return args.includes("dev") && !isRemote && !words.includes("--env-file");
}

/** Returns null if the process is not Wrangler's CLI. */
function wranglerArguments(pid: number): readonly string[] | null {
  const words = processArguments(pid);
  const at = words.findIndex((word) => WRANGLER_CLI.test(word));
  return at === -1 ? null : words.slice(at + 1);
}

/** Lists Wrangler's workerd processes. It has none until its first build has finished. */
function runtimes(wranglerPid: number): readonly ProcessIdentity[] {
  return childPids(wranglerPid)
    .filter((pid) => processArguments(pid).some((word) => word.endsWith("/workerd")))
    .flatMap((pid) => identify(pid) ?? []);
}

/**
 * Resolves when Wrangler or one of its launchers has exited, or `stopped` is aborted. It then ends the rest of Wrangler,
 * because after a `kill -9` the survivors would hold the port and serve a Worker that has no databases.
 */
export async function watchWrangler(pid: number, stopped: AbortSignal): Promise<void> {
  const wrangler = identify(pid);
  if (wrangler === null) return;
  const watched = [wrangler, ...launchers(pid)];
  let workerds: readonly ProcessIdentity[] = [];
  while (!stopped.aborted && watched.every(isRunning)) {
    const current = runtimes(pid);
    // A process that has just died lists no children.
    if (current.length > 0) workerds = current;
    await sleep(POLL_MS, undefined, { ref: false });
  }
  if (isRunning(wrangler)) signal(pid, "SIGTERM");
  else for (const orphan of workerds.filter(isRunning)) signal(orphan.pid, "SIGKILL");
}

function* launchers(wranglerPid: number): Generator<ProcessIdentity> {
  for (const pid of ancestors(wranglerPid)) {
    const identity = identify(pid);
    if (identity === null || !LAUNCHER.test(processArguments(pid).join(" "))) return;
    yield identity;
  }
}

function* ancestors(pid: number): Generator<number> {
  let parent = parentPid(pid);
  for (let depth = 0; parent && depth < ANCESTORS_MAX; depth += 1) {
    yield parent;
    parent = parentPid(parent);
  }
}
