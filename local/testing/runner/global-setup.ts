/**
 * @module
 * Starts the stores that all test files share, once per run. They are never cleared, so each test must use unique
 * names.
 */
import { fork } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestProject } from "vitest/node";
import { ROOT } from "../../command-support/install-location.ts";
import type { SharedStores } from "./shared-stores.ts";
import { writeTestConfig } from "./worker-config.ts";

/** The key that the Worker under test accepts, with every scope, for the tenant `test`. */
const API_KEY = "test-key";

/** The secrets that the Worker under test signs session cookies with, newest first. */
const SESSION_SECRETS = { new: "n".repeat(32), old: "o".repeat(32) };

/** vitest calls this before the run, and calls the returned function afterwards. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const server = fork(join(import.meta.dirname, "shared-stores.ts"), { execArgv: [] });
  const exited = once(server, "exit");
  const { redis, postgres } = await new Promise<SharedStores>((resolve, reject) => {
    server.once("message", resolve);
    exited.then(() => reject(new Error("The shared stores did not start.")), reject);
  });
  const apiKeys = [
    {
      id: "test",
      sha256: createHash("sha256").update(API_KEY).digest("hex"),
      tenant: "test",
      scopes: ["read", "write", "admin", "operator"],
    },
  ];
  const dir = mkdtempSync(join(tmpdir(), "test-worker-"));
  project.provide("workerConfig", writeTestConfig(join(ROOT, "wrangler.toml"), { dir }));
  project.provide("redis", redis);
  project.provide("postgres", postgres);
  project.provide("propertySeed", Number(process.env["PROPERTY_SEED"] ?? 1));
  project.provide("apiKey", API_KEY);
  project.provide("workerBindings", {
    INSTANCE: "test",
    RATE_LIMIT_STORE: "redis",
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    DATABASE_URL: postgres.databaseUrl,
    API_KEYS: JSON.stringify(apiKeys),
    SESSION_SECRETS: JSON.stringify(SESSION_SECRETS),
  });
  return async () => {
    rmSync(dir, { recursive: true, force: true });
    if (server.connected) server.disconnect();
    await exited;
  };
}
