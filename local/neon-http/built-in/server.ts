/**
 * @module
 * Configures and starts the built-in Postgres, and knows when it serves.
 *
 * 1. It listens on a Unix socket alone, in a folder that only this user can open. It asks no password there.
 * 2. After a kill every acknowledged write is there. After a power failure the newest may be missing, or the data may be
 *    damaged: it runs without fsync.
 *
 * | in its folder | |
 * |---|---|
 * | `cluster` | the data of Postgres |
 * | `pglite` | data of an earlier version, until all of it is in `cluster` (`../pglite/migrate.ts`) |
 * | `libraries` | links for the programs of Postgres, made at each start |
 * | `postgres.log` | what it says |
 */
import { mkdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProcessPlan } from "../../supervisor/processes/managed-process.ts";
import { endLeftovers, killPostgres, titleOf } from "../../supervisor/processes/orphans.ts";
import type { Launch } from "../../supervisor/processes/running-process.ts";
import type { DatabaseNames } from "../database.ts";
import { CARRY_OVER_MAX_MS, carryOver, setAside } from "../pglite/migrate.ts";
import { findBinaries } from "./binaries.ts";
import { createCluster } from "./cluster.ts";
import { PORT, socketUrl } from "./database.ts";
import { makeRolesAndDatabases } from "./roles.ts";
import { serverUser } from "./server-user.ts";

const POLL_MS = 10;

/** Small, because a developer's machine runs it all day. */
const SETTINGS = {
  listen_addresses: "",
  port: PORT,
  timezone: "GMT",
  log_timezone: "GMT",
  fsync: "off",
  shared_buffers: "16MB",
  min_wal_size: "16MB",
  max_wal_size: "256MB",
  wal_level: "minimal",
  max_wal_senders: 0,
  max_logical_replication_workers: 0,
  autovacuum_max_workers: 1,
  // Otherwise three processes wait for reads.
  io_method: "sync",
  // Otherwise a kill leaves files in /dev/shm, which is small in containers.
  dynamic_shared_memory_type: "mmap",
  // Errors in SQL are told to its author.
  log_min_messages: "log",
  log_checkpoints: "off",
};

export interface ServerOptions {
  readonly folder: string;
  /** Where the data of an earlier version go. */
  readonly main: DatabaseNames;
  /** Beside, or instead of, the usual ones. */
  readonly settings?: Readonly<Record<string, string | number>>;
  /** Receives messages for the user. Default: they are printed. */
  readonly say?: (line: string) => void;
}

export interface BuiltInServer {
  /** Its real path. */
  readonly folder: string;
  readonly socketFolder: string;
  /** Only for the process that has locked the folder, or a folder above it. */
  readonly plan: ProcessPlan;
}

/** Makes the folder, but starts nothing. Throws with a text for users when the folder cannot be used. */
export function builtInServer(options: ServerOptions): BuiltInServer {
  const folder = usableFolder(options.folder);
  // In a folder for temporary files, because the path of a socket has room for about 100 bytes.
  const socketFolder = join(tmpdir(), titleOf(folder));
  const plan: ProcessPlan = {
    id: "postgres-server",
    kind: "postgres-server",
    launch: (stopped) => prepare({ ...options, folder }, socketFolder, stopped),
    wipe: async () => {
      await endLeftovers(folder);
      for (const data of ["cluster", "pglite"])
        await rm(join(folder, data), { recursive: true, force: true });
    },
  };
  return { folder, socketFolder, plan };
}

function usableFolder(folder: string): string {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    return realpathSync(folder);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new Error(`${folder} is not a usable folder (${code}). Choose another one with --data.`, {
      cause: error,
    });
  }
}

async function prepare(
  options: ServerOptions,
  socketFolder: string,
  stopped: AbortSignal,
): Promise<Launch> {
  const { folder, main, say = (line) => process.stdout.write(`${line}\n`) } = options;
  await endLeftovers(folder);
  const earlier = await setAside(folder);
  const cluster = join(folder, "cluster");
  const binaries = findBinaries(join(folder, "libraries"));
  const user = serverUser(cluster);
  await createCluster(cluster, { binaries, user, stopped });
  user.own(cluster);
  const pidFile = join(cluster, "postmaster.pid");
  // Of a killed server. Its pid may belong to another process now, which would keep this one from starting.
  rmSync(pidFile, { force: true });
  const removeSocket = () => rmSync(socketFolder, { recursive: true, force: true });
  removeSocket();
  // Where Postgres runs as another user than this one, that user cannot open it either: only Postgres may.
  mkdirSync(socketFolder, { mode: 0o700 });
  const settings = {
    ...SETTINGS,
    cluster_name: titleOf(folder),
    unix_socket_directories: socketFolder,
    ...options.settings,
  };
  const [command = "", ...args] = [
    ...user.prefix,
    binaries.postgres,
    "-D",
    cluster,
    ...Object.entries(settings).flatMap(([name, value]) => ["-c", `${name}=${value}`]),
  ];
  return {
    command,
    args,
    env: binaries.environment,
    logFile: join(folder, "postgres.log"),
    cleanUp() {
      // A session that computes outlives a server that was killed.
      killPostgres(folder);
      removeSocket();
    },
    ...(earlier === null ? {} : { readyTimeoutMs: CARRY_OVER_MAX_MS }),
    untilReady: async (gone) => {
      while (!gone.aborted && statusIn(pidFile) !== "ready") await sleep(POLL_MS);
      if (gone.aborted) return;
      await makeRolesAndDatabases(
        socketUrl(socketFolder, { user: "postgres", database: "postgres" }),
      );
      if (earlier !== null) await carryOver(earlier, socketUrl(socketFolder, main), { say, gone });
    },
  };
}

/** The eighth line, as `pg_ctl` reads it. */
function statusIn(pidFile: string): string | undefined {
  try {
    return readFileSync(pidFile, "utf8").split("\n")[7]?.trim();
  } catch {
    return undefined;
  }
}
