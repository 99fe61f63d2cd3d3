/**
 * @module
 * The isolate's Postgres client. It is separate from `isolate-state.ts`, so that only a Worker that uses Postgres bundles it.
 */

import { neonDatabase, type PostgresDatabase } from "../../shared/postgres/neon.ts";
import type { PostgresPort } from "../../shared/postgres/port.ts";
import { type Isolate, missingStore, type Stores } from "./deps.ts";
import { PLATFORM } from "./main-redis.ts";
import { keepAliveFor } from "./wait-until.ts";

const databases = new WeakMap<Isolate, PostgresDatabase>();

/** Returns the isolate's Postgres database, or null if it is not configured. */
export function getPostgres(isolate: Isolate): PostgresDatabase | null {
  const { faults, databaseUrl } = isolate.config;
  if (faults.instance !== null || databaseUrl === null) return null;
  const database =
    databases.get(isolate) ?? neonDatabase(databaseUrl, PLATFORM.clock, keepAliveFor);
  databases.set(isolate, database);
  return database;
}

/**
 * Returns a Postgres port that shares the deadline and call count of these stores.
 *
 * @throws NotConfigured
 */
export function postgresPort(isolate: Isolate, { traffic, attempts }: Stores): PostgresPort {
  const database = getPostgres(isolate);
  if (database === null) throw missingStore(isolate.config, "postgres");
  return database.port({ traffic, deadline: attempts.deadline });
}
