/**
 * @module
 * Starts the stores that all test files share, once per run. They are never cleared, so each test must use unique
 * names.
 */
import { createHash } from "node:crypto";
import type { TestProject } from "vitest/node";
import { partNames, SPLITTABLE_LISTS } from "../../shared/config/split-variables.ts";
import { startTestPostgres, startTestRedis } from "./stores.ts";

/** The key that the Worker under test accepts, with every scope, for the tenant `test`. */
const API_KEY = "test-key";

/**
 * Empty values count as unset. Without them, the Worker under test would read a running stack's values from
 * `.dev.vars`.
 */
const UNSET = Object.fromEntries(SPLITTABLE_LISTS.flatMap(partNames).map((name) => [name, ""]));

/** The secrets that the Worker under test signs session cookies with, newest first. */
const SESSION_SECRETS = { new: "n".repeat(32), old: "o".repeat(32) };

/** vitest calls this before the run, and calls the returned function afterwards. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const starting = [startTestRedis(), startTestPostgres()] as const;
  /** Also stops one store if the other failed to start. */
  const stop = async () => {
    await Promise.allSettled(starting.map(async (store) => (await store).stop()));
  };
  const [redis, postgres] = await Promise.all(starting).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const apiKeys = [
    {
      id: "test",
      sha256: createHash("sha256").update(API_KEY).digest("hex"),
      tenant: "test",
      scopes: ["read", "write", "admin"],
    },
  ];
  project.provide("redis", { url: redis.url, token: redis.token, port: redis.port });
  project.provide("postgres", { databaseUrl: postgres.databaseUrl });
  project.provide("apiKey", API_KEY);
  project.provide("workerBindings", {
    ...UNSET,
    INSTANCE: "test",
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    DATABASE_URL: postgres.databaseUrl,
    API_KEYS: JSON.stringify(apiKeys),
    SESSION_SECRETS: JSON.stringify(SESSION_SECRETS),
  });
  return stop;
}
