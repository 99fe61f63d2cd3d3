/**
 * @module
 * Creates the data folder of the built-in Postgres with initdb.
 *
 * 1. The folder appears only when it is complete: initdb works in `<folder>.partial`, which is renamed at the end. If
 *    initdb is killed, the next call starts over.
 * 2. An existing folder is never changed.
 */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { promisify } from "node:util";
import { exitWithThisProcess } from "../../supervisor/processes/exit-with-parent.ts";
import { noBuildMessage, type PostgresBinaries } from "./binaries.ts";
import type { ServerUser } from "./server-user.ts";

/** initdb takes a second, and much longer on a busy machine. */
const CREATE_TIMEOUT_MS = 120_000;

/** Matches Neon's databases: strings sort by code point, and full-text search uses English. */
const INITDB_OPTIONS = [
  "--username=postgres",
  "--auth=trust",
  "--encoding=UTF8",
  "--locale=C",
  "--locale-provider=builtin",
  "--builtin-locale=C.UTF-8",
  "--text-search-config=english",
  "--wal-segsize=4",
  "--no-sync",
  "--no-instructions",
];

interface ClusterOptions {
  readonly binaries: PostgresBinaries;
  readonly user: ServerUser;
  readonly stopped: AbortSignal;
}

/** `cluster` must be an absolute path whose parent exists. Rejects with a user-facing error. */
export async function createCluster(
  cluster: string,
  { binaries, user, stopped }: ClusterOptions,
): Promise<void> {
  if (existsSync(cluster)) return;
  const partial = `${cluster}.partial`;
  await rm(partial, { recursive: true, force: true });
  await mkdir(partial, { mode: 0o700 });
  user.own(partial);
  const [program = "", ...options] = [
    ...user.prefix,
    binaries.initdb,
    `--pgdata=${partial}`,
    ...INITDB_OPTIONS,
  ];
  const initdb = promisify(execFile)(program, options, {
    timeout: CREATE_TIMEOUT_MS,
    env: binaries.environment,
    signal: stopped,
  });
  exitWithThisProcess(initdb.child);
  try {
    await initdb;
  } catch (error) {
    stopped.throwIfAborted();
    throw new Error(explainInitdbFailure(error, program), { cause: error });
  }
  await rename(partial, cluster);
}

/** Diagnoses an initdb failure for the user, as far as the error allows. */
function explainInitdbFailure(error: unknown, program: string): string {
  const { code, stderr = "" } = error as { readonly code?: unknown; readonly stderr?: string };
  if (code === "ENOENT" && program === "setpriv") {
    return "Postgres refuses to run as root, and setpriv is not installed. Run the command as a non-root user, or install util-linux.";
  }
  // The binary exists, but its loader or a shared library does not. This happens with another C library, such as
  // Alpine's musl.
  if (typeof code === "string" || /shared librar|Library not loaded|No such file/.test(stderr)) {
    return noBuildMessage(stderr.trim() || `initdb failed to start with ${code}`);
  }
  return `The Postgres data folder could not be created (initdb: ${code ?? "killed"}). Fix the cause below, or choose another folder with --data.\n${stderr.trim()}`;
}
