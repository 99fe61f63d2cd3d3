/**
 * @module
 * Stops the processes that a dead run left behind on a folder: those that are still shutting down, and those whose
 * guard (`exit-with-parent.ts`) was also killed.
 *
 * 1. `<folder>/processes.json` lists every process of a stack from the moment it is spawned. A process is signaled only
 *    if it has the recorded start time, because pids are reused.
 * 2. Postgres backends cannot be listed: they come and go, and each leaves its server's process group. A busy backend
 *    does not notice that its server is dead, and blocks the next server from starting. Backends are found by the
 *    folder's `clusterName` in their command line.
 */
import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { tryReadJson, writeStateFile } from "../../../command-support/state-file.ts";
import { STOP_SIGNAL } from "./exit-with-parent.ts";
import {
  commandLines,
  identify,
  isRunning,
  type ProcessIdentity,
  signal,
} from "./process-identity.ts";

export interface RecordedProcess extends ProcessIdentity {
  readonly id: string;
}

export const TITLE_PREFIX = "local-postgres-";

/** How long a leftover process may take to save its data before it is killed. */
const GRACE_MS = 1500;
const STOP_TIMEOUT_MS = GRACE_MS + 5000;
const POLL_MS = 20;
/** Matches the server, whose path may contain spaces, and its backends, which have no path. */
const POSTGRES_COMMAND = /^(.*\/bin\/)?postgres\b/;

/**
 * Stops the folder's leftover processes and returns their IDs. The caller must hold the folder's lock. Rejects with a
 * user-facing error if they cannot be stopped.
 */
export async function stopLeftovers(folder: string): Promise<readonly string[]> {
  const startMs = performance.now();
  const leftovers = findLeftovers(folder);
  // Signal only process group leaders. workerd is stopped by its host, which would otherwise replace it.
  for (const { pid } of findRecorded(folder)) if (signal(-pid, "SIGCONT")) signal(pid, STOP_SIGNAL);
  let remaining = leftovers;
  while (remaining.length > 0) {
    if (findRecorded(folder).length === 0) killPostgres(folder);
    const pids = remaining.map(({ pid }) => pid);
    const waitedMs = performance.now() - startMs;
    if (waitedMs > STOP_TIMEOUT_MS) {
      throw new Error(
        `Processes from an earlier run still use ${folder} and could not be stopped. Run: kill -9 ${pids.join(" ")}`,
      );
    }
    if (waitedMs > GRACE_MS)
      for (const pid of pids) if (!signal(-pid, "SIGKILL")) signal(pid, "SIGKILL");
    await sleep(POLL_MS);
    // A killed process loses its command line before it has released its memory and files, so a search would miss it.
    const newcomers = findLeftovers(folder).filter(({ pid }) => !pids.includes(pid));
    remaining = [...remaining.filter(isRunning), ...newcomers];
  }
  removeRecord(folder);
  return leftovers.map(({ id }) => id);
}

/**
 * Returns the `cluster_name` for a Postgres on this folder, which must be a real path. It identifies a server that any
 * installation has left running on that data, so it must not change.
 */
export function clusterName(folder: string): string {
  return `${TITLE_PREFIX}${createHash("sha256").update(folder).digest("hex").slice(0, 16)}`;
}

export function writeRecord(folder: string, processes: readonly RecordedProcess[]): void {
  writeStateFile(recordPath(folder), processes);
}

export function removeRecord(folder: string): void {
  rmSync(recordPath(folder), { force: true });
}

/**
 * Kills all Postgres processes of the folder. Only SIGKILL is safe for individual processes: on SIGINT, one of them
 * marks the data as shut down while others are still writing.
 */
export function killPostgres(folder: string): void {
  for (const { pid } of findPostgresProcesses(folder)) signal(pid, "SIGKILL");
}

function findLeftovers(folder: string): readonly RecordedProcess[] {
  return [...findRecorded(folder), ...findPostgresProcesses(folder)];
}

function findRecorded(folder: string): readonly RecordedProcess[] {
  return tryReadJson<RecordedProcess[]>(recordPath(folder))?.filter(isRunning) ?? [];
}

function findPostgresProcesses(folder: string): readonly RecordedProcess[] {
  const title = clusterName(folder);
  return commandLines()
    .filter(({ line }) => POSTGRES_COMMAND.test(line) && line.includes(title))
    .flatMap(({ pid }) => identify(pid) ?? [])
    .map((identity) => ({ id: "postgres", ...identity }));
}

function recordPath(folder: string): string {
  return join(folder, "processes.json");
}
