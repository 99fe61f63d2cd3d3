/**
 * @module
 * Connections to the built-in Postgres: its socket, and one bounded pool for each user and database.
 *
 * Unknown user or database names fall back to the main database, so that a deployment's connection string works.
 */
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import type { DatabaseNames, SqlDatabase, SqlOutcome, SqlRequest } from "../database.ts";
import { PostgresDatabase, type PostgresOptions } from "../postgres/database.ts";

/** The maximum number of additional pools. Beyond it, the oldest pool is closed. */
const POOLS_MAX = 20;

/** The SQLSTATEs for connecting to an unknown database, or as an unknown user. */
const UNKNOWN_NAME_CODES = new Set(["3D000", "28000"]);

/** The port number is only used in the name of the Unix socket. */
export const PORT = 5432;

export interface BuiltInAddress {
  readonly socketFolder: string;
  /** The fallback for HTTP requests whose connection string names an unknown user or database. */
  readonly main: DatabaseNames;
}

export type PoolOptions = Omit<PostgresOptions, "connectionString">;

export interface BuiltInClient {
  readonly database: SqlDatabase;
  /** Opens a raw connection for the Postgres wire protocol. It needs no password. */
  readonly connect: () => Socket;
  /** Builds a connection string that works only for the current OS user on this machine. */
  readonly connectionString: (names: DatabaseNames) => string;
}

/** Creates a client for the built-in server. It connects lazily, so the server may start later or restart. */
export function createBuiltInClient(
  { socketFolder, main }: BuiltInAddress,
  pools: PoolOptions = {},
): BuiltInClient {
  const connectionString = (names: DatabaseNames) => socketUrl(socketFolder, names);
  return {
    database: new BuiltInDatabase({ ...pools, main, connectionString }),
    connect: () => connect(join(socketFolder, `.s.PGSQL.${PORT}`)),
    connectionString,
  };
}

/**
 * Builds a connection string for `pg`, which reads the socket's folder from the `host` parameter. The port and TLS mode
 * are explicit, because `pg` would otherwise take PGPORT and PGSSLMODE from the shell.
 */
export function socketUrl(socketFolder: string, { user, database }: DatabaseNames): string {
  const url = new URL(`postgres://localhost:${PORT}?sslmode=disable`);
  url.username = encodeURIComponent(user);
  url.pathname = encodeURIComponent(database);
  url.searchParams.set("host", socketFolder);
  return url.href;
}

interface BuiltInOptions extends PoolOptions {
  readonly main: DatabaseNames;
  readonly connectionString: (names: DatabaseNames) => string;
}

class BuiltInDatabase implements SqlDatabase {
  readonly #options: BuiltInOptions;
  readonly #mainPool: SqlDatabase;
  readonly #poolsByName = new Map<string, SqlDatabase>();

  constructor(options: BuiltInOptions) {
    this.#options = options;
    this.#mainPool = this.#open(options.main);
  }

  run(request: SqlRequest, signal?: AbortSignal): Promise<SqlOutcome> {
    return this.#mainPool.run(request, signal);
  }

  named(names: DatabaseNames): SqlDatabase {
    const { main } = this.#options;
    if (names.user === main.user && names.database === main.database) return this.#mainPool;
    const key = JSON.stringify([names.user, names.database]);
    const existingPool = this.#poolsByName.get(key);
    if (existingPool !== undefined) return existingPool;
    const [oldest] = this.#poolsByName;
    if (oldest !== undefined && this.#poolsByName.size >= POOLS_MAX) {
      this.#poolsByName.delete(oldest[0]);
      void oldest[1].close();
    }
    const pool = withFallback(this.#open(names), this.#mainPool);
    this.#poolsByName.set(key, pool);
    return pool;
  }

  async close(): Promise<void> {
    await Promise.all([this.#mainPool, ...this.#poolsByName.values()].map((one) => one.close()));
  }

  /** The built-in server has no machine-specific settings to override, hence the empty list. */
  #open(names: DatabaseNames): SqlDatabase {
    const connectionString = this.#options.connectionString(names);
    return new PostgresDatabase({ ...this.#options, connectionString }, []);
  }
}

function withFallback(database: SqlDatabase, main: SqlDatabase): SqlDatabase {
  return {
    async run(request, signal) {
      const outcome = await database.run(request, signal);
      const isUnknown =
        outcome.kind === "unavailable" && UNKNOWN_NAME_CODES.has(outcome.error?.code ?? "");
      return isUnknown ? main.run(request, signal) : outcome;
    },
    close: () => database.close(),
  };
}
