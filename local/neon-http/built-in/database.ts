/**
 * @module
 * Connections to the built-in Postgres: its socket, and one bounded pool for each user and database.
 *
 * Unknown user or database names fall back to the main database, because earlier versions accepted them.
 */
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import type { DatabaseNames, SqlDatabase, SqlOutcome, SqlRequest } from "../database.ts";
import { PostgresDatabase, type PostgresOptions } from "../postgres/database.ts";

/** With more, the one that was made first is closed. */
const POOLS_MAX = 20;

/** SQLSTATEs of a connection to a database, or as a user, that does not exist. */
const UNKNOWN_NAMES = new Set(["3D000", "28000"]);

/** It is part of the name of the socket. */
export const PORT = 5432;

export interface BuiltInAddress {
  readonly socketFolder: string;
  /** What requests over HTTP reach whose connection string names nothing that exists. */
  readonly main: DatabaseNames;
}

export type PoolOptions = Omit<PostgresOptions, "connectionString">;

export interface ReachedPostgres {
  readonly database: SqlDatabase;
  /** A connection that speaks Postgres' protocol and needs no password. */
  readonly connect: () => Socket;
  /** For programs of this user on this machine. */
  readonly connectionString: (names: DatabaseNames) => string;
}

/** Connects only when it is used, so the server may start later, or restart. */
export function reachBuiltIn(
  { socketFolder, main }: BuiltInAddress,
  pools: PoolOptions = {},
): ReachedPostgres {
  const connectionString = (names: DatabaseNames) => socketUrl(socketFolder, names);
  return {
    database: new BuiltInDatabase({ ...pools, main, connectionString }),
    connect: () => connect(join(socketFolder, `.s.PGSQL.${PORT}`)),
    connectionString,
  };
}

/**
 * As `pg` reads it: the parameter `host` is the folder of the socket. Port and TLS are named, because `pg` would otherwise
 * take PGPORT and PGSSLMODE of the shell.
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
  readonly #main: SqlDatabase;
  readonly #others = new Map<string, SqlDatabase>();

  constructor(options: BuiltInOptions) {
    this.#options = options;
    this.#main = this.#open(options.main);
  }

  run(request: SqlRequest, signal?: AbortSignal): Promise<SqlOutcome> {
    return this.#main.run(request, signal);
  }

  named(names: DatabaseNames): SqlDatabase {
    const { main } = this.#options;
    if (names.user === main.user && names.database === main.database) return this.#main;
    const key = JSON.stringify([names.user, names.database]);
    const known = this.#others.get(key);
    if (known !== undefined) return known;
    const [oldest] = this.#others;
    if (oldest !== undefined && this.#others.size >= POOLS_MAX) {
      this.#others.delete(oldest[0]);
      void oldest[1].close();
    }
    const made = withFallback(this.#open(names), this.#main);
    this.#others.set(key, made);
    return made;
  }

  async close(): Promise<void> {
    await Promise.all([this.#main, ...this.#others.values()].map((one) => one.close()));
  }

  /** It has no settings of the machine: the server is ours. */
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
        outcome.kind === "unavailable" && UNKNOWN_NAMES.has(outcome.error?.code ?? "");
      return isUnknown ? main.run(request, signal) : outcome;
    },
    close: () => database.close(),
  };
}
