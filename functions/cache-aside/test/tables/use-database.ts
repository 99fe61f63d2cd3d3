/** @module A Postgres that is emptied before each test, and isolates that write one item to it. */
import { beforeEach, vi } from "vitest";
import { directPostgres } from "../../../../local/testing/direct-stores.ts";
import { useStarted } from "../../../../local/testing/use-test-stores.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import type { PostgresPort } from "../../../../shared/postgres/port.ts";
import type { Precondition } from "../../../../shared/protocols/records/write-types.ts";
import { createMigrationState, withAutoMigration } from "../../postgres/auto-migrate.ts";
import { writeItem } from "../../postgres/items.ts";

export const ITEM = { instance: "test", tenant: "app", id: "stock" };

export const newAttempt = () => ({ timeoutMs: 30_000, expiresAtMs: Date.now() + 13_000 });

export function useDatabase() {
  const postgres = useStarted(directPostgres, (started) => started.close());
  const sql = (text: string) => postgres.query(text, []);
  const run = (statements: string) => sql(`DO $run$ BEGIN ${statements}; END $run$`);

  beforeEach(() =>
    run(`RESET ROLE; RESET search_path; DROP SCHEMA IF EXISTS public, other CASCADE;
      DROP ROLE IF EXISTS worker; CREATE SCHEMA public; CREATE SCHEMA other`),
  );

  /** @param beforeQuery runs before each statement that the isolate sends */
  function startIsolate(beforeQuery: () => unknown = () => {}) {
    const time = { nowMs: 0 };
    const onLost = vi.fn();
    // The connection takes one statement at a time.
    let idle: Promise<unknown> = Promise.resolve();
    const query = vi.fn<PostgresPort["query"]>((...statement) => {
      const rows = idle.then(beforeQuery).then(() => postgres.query(...statement));
      idle = rows.catch(() => {});
      return rows;
    });
    const attempts = { clock: () => time.nowMs, random: Math.random, sleep };
    const port = withAutoMigration({ query }, createMigrationState(), attempts, onLost);
    const write = (id: string, condition: Precondition = { kind: "none" }) => {
      const op = { id, body: "hash", nonce: crypto.randomUUID() };
      return writeItem(port, { item: ITEM, value: "1", op, condition }, newAttempt());
    };
    return { time, onLost, query, write };
  }

  return { postgres, sql, run, startIsolate };
}
