/** @module The steps of `databases.md` that several rehearsals follow, and what they need to check the data. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ExpectStatic } from "vitest";
import { KvError } from "../../../shared/client/index.ts";
import { SERVICE_DEADLINE_MS_MAX } from "../../../shared/client/limits.ts";
import type { Database } from "./database.ts";
import type { Deployment } from "./deployment.ts";
import type { Procedure } from "./procedures.ts";
import { KEYS, type writeKeys } from "./sample-keys.ts";

type Keys = Parameters<typeof writeKeys>[0];

export interface Rehearsal {
  readonly app: Deployment;
  readonly expect: ExpectStatic;
}

const RETRY = { pauseMs: 250, limitMs: 90_000 };

/** Runs a call of `kv` with the longest deadline, so that a busy machine does not fail it. */
export const callKv = (app: Deployment, command: string): ReturnType<Deployment["json"]> =>
  app.json(`${command} -H "Kv-Deadline-Ms: ${SERVICE_DEADLINE_MS_MAX}"`);

/** Retries each call while it fails with a retryable error, as it does during a pattern's first use or an election. */
export function retrying(keys: Keys): Keys {
  async function retry(call: () => Promise<unknown>): Promise<unknown> {
    const endMs = performance.now() + RETRY.limitMs;
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!(error instanceof KvError && error.retryable) || performance.now() > endMs)
          throw error;
        await sleep(RETRY.pauseMs);
      }
    }
  }
  return {
    get: (key) => retry(() => keys.get(key)),
    set: (key, value) => retry(() => keys.set(key, value)),
  };
}

/** Returns the error code of a call that may keep trying until its deadline, or undefined if it succeeds. */
export async function rejection(app: Deployment, call: string): Promise<string | undefined> {
  return /"code":"(\w+)"/.exec(await app.run(`kv ${call} -H "Kv-Deadline-Ms: 2000"`))?.[1];
}

/** Counts the sample keys of a pattern that a database holds, in all its nodes or shards. */
export async function countCopies(database: Database, pattern: string): Promise<number> {
  const script = "return #redis.call('KEYS', ARGV[1])";
  return Number(await database.call("EVAL", script, 0, `main:${pattern}:*key-*`));
}

/** The sample keys take about 2.4 MB with this value, so that moving a few of them frees a full database. */
const LARGE_VALUE = "x".repeat(100_000);

/** Makes a database full, by giving it a little less memory than its data needs. */
export async function makeFull(database: Database): Promise<void> {
  // Buffers and statistics would otherwise shrink or grow by more than the margin.
  await database.call("CONFIG", "SET", "latency-tracking", "no");
  await database.call("CLIENT", "KILL", "TYPE", "normal");
  const info = String(await database.call("INFO", "memory"));
  const bytes = (field: string) => Number(new RegExp(`${field}:(\\d+)`).exec(info)?.[1]);
  const dataBytes = bytes("used_memory") - bytes("mem_not_counted_for_evict");
  await database.call("CONFIG", "SET", "maxmemory", dataBytes - LARGE_VALUE.length);
}

/** Writes the large value to one sample key at a time, which keeps each call well within its deadline. */
export async function writeLarge(keys: Keys): Promise<void> {
  for (const key of KEYS) await keys.set(key, LARGE_VALUE);
}

/** Counts the sample keys that have the large value. */
export async function countLarge(keys: Keys): Promise<number> {
  let count = 0;
  for (const key of KEYS) if ((await keys.get(key)) === LARGE_VALUE) count += 1;
  return count;
}

/** Step 2 of "Move a node", until its test of success passes. */
export async function awaitRefill({ app, expect }: Rehearsal, page: Procedure): Promise<void> {
  const ring = page.command("/ring");
  await expect.poll(() => callKv(app, ring)).toMatchObject({ copying: 0 });
  await callKv(app, page.command("repair"));
  const { operation } = await callKv(app, page.command("repair"));
  const repair = page.command("operations", { OPERATION: operation });
  await expect.poll(() => callKv(app, repair)).toMatchObject({ state: "done" });
}

/** Runs a command of "Add or remove a shard" twice, and polls until the migration is done. */
export async function migrate(
  { app, expect }: Rehearsal,
  page: Procedure,
  command: string,
): Promise<void> {
  expect(await callKv(app, command)).toHaveProperty("migration");
  expect((await callKv(app, command)).code).toMatch(
    /migration_running|already_member|unknown_shard/,
  );
  const poll = page.command(/latest$/);
  await expect.poll(() => callKv(app, poll)).toMatchObject({ phase: "done", trouble: null });
}
