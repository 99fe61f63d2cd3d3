/**
 * @module
 * The deployed Worker without any setting of Redis, and deployments that add or remove Redis while locks are held.
 */
import { createHash } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "@upstash/redis";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import { reservePort } from "../../../local/supervisor/reserved-ports.ts";
import { type HostedWorker, hostWorker } from "../../../local/supervisor/worker/hosted-worker.ts";
import { copyBundle } from "../../../local/testing/prepared-data.ts";

const KEY = "key";
const sha256 = createHash("sha256").update(KEY).digest("hex");
const COMMON = {
  INSTANCE: `without-redis-${crypto.randomUUID()}`,
  API_KEYS: JSON.stringify([{ id: "k", sha256, tenant: "t", scopes: ["read", "write"] }]),
};
const { url, token } = inject("redis");
const WITH_REDIS = { UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token };
const WITHOUT_REDIS = { UPSTASH_REDIS_REST_URL: "", UPSTASH_REDIS_REST_TOKEN: "" };

let dir: string;
let bundleDir: string;
let worker: HostedWorker | null = null;

/**
 * Replaces the deployment; its objects keep their rows. `former` is a Worker with the other settings in front of the same
 * objects, as in the minutes after a deployment.
 */
async function deploy(settings: typeof WITH_REDIS) {
  await worker?.stop();
  const port = await reservePort();
  const other = settings === WITH_REDIS ? WITHOUT_REDIS : WITH_REDIS;
  worker = await hostWorker({
    ...{ bundleDir, persistDir: join(dir, "state"), bindings: { ...COMMON, ...settings } },
    isolates: [{ port, aheadMs: 0, bindings: other }],
  });
  return { present: callsTo(worker.url), former: callsTo(`http://127.0.0.1:${port}`) };
}

function callsTo(origin: string) {
  const call = async (path: string, body?: object) => {
    const headers = { Authorization: `Bearer ${KEY}`, "Content-Type": "application/json" };
    const sent = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
    const reply = await fetch(`${origin}${path}`, { headers, ...sent });
    return { headers: reply.headers, body: JSON.parse(await reply.text()) };
  };
  const onLock = (path: string, body?: object) => call(`/distributed-lock/s/locks/${path}`, body);
  const acquire = async (lock: string, owner: string) =>
    (await onLock(`${lock}/acquire`, { owner, ttlMs: 200_000 })).body;
  return { origin, call, onLock, acquire };
}

let first: Awaited<ReturnType<typeof deploy>>;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "without-redis-"));
  bundleDir = await copyBundle(dir);
  first = await deploy(WITHOUT_REDIS);
});

afterAll(async () => {
  await worker?.stop();
  await rm(dir, { recursive: true, force: true });
});

describe("a deployment without Redis", () => {
  it("has locks with the same fields, no node, and no round trip to a store", async ({
    expect,
  }) => {
    const { onLock } = first.present;
    const granted = await onLock("fields/acquire", { owner: "ann", ttlMs: 200_000 });
    const { lease, redisKey } = granted.body;
    expect(redisKey).toMatch(/fields/);
    const beat = await onLock("fields/heartbeat", { lease, ttlMs: 300_000 });
    const released = await onLock("fields/release", { lease });
    const state = await onLock("fields");
    expect(state.body).toMatchObject({ state: "free", redisKey, redisNodes: [] });
    for (const { headers, body } of [granted, beat, released, state]) {
      const told = [body.code, headers.get("Kv-Cost"), headers.get("Kv-Durability")];
      expect(told).toEqual([undefined, "trips=0, requests=0", null]);
    }
  });

  it("says what it does not promise", async ({ expect }) => {
    const { body } = await first.present.call("/health/ready");
    expect(body.notPromised).toEqual([expect.stringContaining("other Redlock clients")]);
  });
});

describe("Redis that is added, and removed again,", () => {
  it("leaves each lock with its holder, and fencing tokens go on rising", async ({ expect }) => {
    const redis = new Redis({ url, token });
    let held = await first.present.acquire("a", "ann");
    for (const settings of [WITH_REDIS, WITHOUT_REDIS]) {
      const { present, former } = await deploy(settings);
      for (const { acquire, onLock } of [present, former]) {
        const { lease, fence, redisKey } = held;
        for (const other of [present, former]) {
          expect(await other.acquire("a", "bob")).toMatchObject({ code: "held", holder: "ann" });
        }
        const beat = await onLock("a/heartbeat", { lease, ttlMs: 300_000 });
        expect(beat.body.expiresInMs).toBeGreaterThan(200_000);
        if (settings === WITH_REDIS) expect(await redis.get(redisKey)).toBe(lease);
        expect((await onLock("a/release", { lease })).body).toEqual({ released: true });
        held = await acquire("a", "ann");
        expect(held.fence).toBeGreaterThan(fence);
        expect((await redis.get(redisKey)) === held.lease).toBe(settings === WITH_REDIS);
      }
    }
  });
});
