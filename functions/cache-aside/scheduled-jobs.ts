/**
 * @module
 * A scheduled job that drains the outbox, for projects that have copied this folder and run `cacheAsideJobs`. No
 * guarantee depends on it, because requests drain the outbox themselves. Each run wakes Postgres.
 */
import { drainOutbox } from "./outbox.ts";
import { createMigrationState, withAutoMigration } from "./postgres/auto-migrate.ts";
import type { CacheStores } from "./stores.ts";

interface Job {
  readonly operation: string;
  readonly run: (stores: CacheStores, config: { readonly instance: string }) => Promise<unknown>;
}

export const cacheAsideJobs: readonly Job[] = [
  {
    operation: "cache-aside.drain",
    run: ({ redis, postgres, attempts }, { instance }) => {
      const stores = {
        redis,
        postgres: withAutoMigration(postgres, createMigrationState(), attempts),
        attempts,
      };
      return drainOutbox(stores, instance);
    },
  },
];
