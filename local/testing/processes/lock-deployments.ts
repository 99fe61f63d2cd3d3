/**
 * @module
 * Runs the Worker's Durable Objects with or without Redis. Two isolates always serve requests, one with Redis and one
 * without, as in the minutes after a deploy that adds or removes Redis.
 */
import { createHash } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RedisAddress } from "../../../shared/config/redis-stores.ts";
import { reservePort } from "../../stack/supervisor/reserved-ports.ts";
import { type HostedWorker, hostWorker } from "../../stack/supervisor/worker/hosted-worker.ts";
import { copyBundle } from "./prepared-data.ts";

export const API_KEY = "key";

interface Deployment {
  readonly hasRedis: boolean;
  readonly lockStore?: string;
}

/** Starts the Durable Objects without Redis. */
export async function startDeployments(redis: RedisAddress) {
  const dir = await mkdtemp(join(tmpdir(), "lock-deployments-"));
  const bundleDir = await copyBundle(dir);
  const sha256 = createHash("sha256").update(API_KEY).digest("hex");
  const common = {
    INSTANCE: `locks-${crypto.randomUUID()}`,
    API_KEYS: JSON.stringify([{ id: "k", sha256, tenant: "t", scopes: ["read", "write"] }]),
  };
  const buildSettings = (hasRedis: boolean) => ({
    UPSTASH_REDIS_REST_URL: hasRedis ? redis.url : "",
    UPSTASH_REDIS_REST_TOKEN: hasRedis ? redis.token : "",
    LOCK_STORE: "",
  });
  const ports = { without: await reservePort(), with: await reservePort() };
  const isolates = [
    { port: ports.without, aheadMs: 0, bindings: buildSettings(false) },
    { port: ports.with, aheadMs: 0, bindings: buildSettings(true) },
  ];
  const host = ({ hasRedis, lockStore = "" }: Deployment): Promise<HostedWorker> => {
    const bindings = { ...common, ...(hasRedis ? buildSettings(true) : {}), LOCK_STORE: lockStore };
    return hostWorker({ bundleDir, persistDir: join(dir, "state"), bindings, isolates });
  };
  let worker = await host({ hasRedis: false });
  return {
    /** The URLs of the isolate without Redis and the isolate with Redis. */
    urls: [`http://127.0.0.1:${ports.without}`, `http://127.0.0.1:${ports.with}`] as const,
    /** Kills the runtime with SIGKILL. It restarts automatically. */
    kill: () => worker.kill(),
    /** Restarts the Durable Objects with new settings and their existing storage. */
    async deploy(deployment: Deployment) {
      await worker.stop();
      worker = await host(deployment);
    },
    async stop() {
      await worker.stop();
      await rm(dir, { recursive: true, force: true });
    },
  };
}
