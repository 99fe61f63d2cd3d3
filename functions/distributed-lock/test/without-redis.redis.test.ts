import { Redis } from "@upstash/redis";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import { API_KEY, startDeployments } from "../../../local/testing/processes/lock-deployments.ts";

let deployments: Awaited<ReturnType<typeof startDeployments>>;

beforeAll(async () => {
  deployments = await startDeployments(inject("redis"));
});

afterAll(() => deployments.stop());

function callsTo(origin: string) {
  const call = async (path: string, body?: object) => {
    const headers = {
      Authorization: `Bearer ${API_KEY}`,
      "Content-Type": "application/json",
      "Kv-Deadline-Ms": "10000",
    };
    const sent = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
    const reply = await fetch(`${origin}${path}`, { headers, ...sent });
    return { headers: reply.headers, body: JSON.parse(await reply.text()) };
  };
  const onLock = (path: string, body?: object) => call(`/distributed-lock/s/locks/${path}`, body);
  const acquire = async (lock: string, owner: string) =>
    (await onLock(`${lock}/acquire`, { owner, ttlMs: 200_000 })).body;
  return { call, onLock, acquire };
}

describe("a deployment without Redis", () => {
  it("has locks with the same fields, no node, and no round trip to a store", async ({
    expect,
  }) => {
    const { onLock } = callsTo(deployments.urls[0]);
    const granted = await onLock("fields/acquire", { owner: "ann", ttlMs: 200_000 });
    const { lease, redisKey } = granted.body;
    expect(redisKey).toMatch(/fields/);
    const beat = await onLock("fields/heartbeat", { lease, ttlMs: 300_000 });
    const released = await onLock("fields/release", { lease });
    const state = await onLock("fields");
    expect(state.body).toMatchObject({ state: "free", redisKey, redisNodes: [] });
    for (const { headers, body } of [granted, beat, released, state]) {
      const reported = [body.code, headers.get("Kv-Cost"), headers.get("Kv-Durability")];
      expect(reported).toEqual([undefined, "trips=0, requests=0", null]);
    }
  });

  it("reports which guarantees it lacks", async ({ expect }) => {
    const { body } = await callsTo(deployments.urls[0]).call("/health/ready");
    expect(body.notPromised).toEqual([expect.stringContaining("other Redlock clients")]);
  });
});

describe("Redis that is added, switched off and on with LOCK_STORE, and removed again,", () => {
  it("leaves each lock with its holder, and fencing tokens keep increasing", async ({ expect }) => {
    const { url, token } = inject("redis");
    const redis = new Redis({ url, token });
    const workers = deployments.urls.map(callsTo);
    let held = await callsTo(deployments.urls[0]).acquire("a", "ann");
    const steps = [
      [{ hasRedis: true }, true],
      [{ hasRedis: true, lockStore: "durable-objects" }, false],
      [{ hasRedis: true, lockStore: "redis" }, true],
      [{ hasRedis: false }, false],
    ] as const;
    for (const [deployment, usesRedis] of steps) {
      await deployments.deploy(deployment);
      for (const { acquire, onLock } of workers) {
        const { lease, fence, redisKey } = held;
        expect(await acquire("a", "bob")).toMatchObject({ code: "held", holder: "ann" });
        const beat = await onLock("a/heartbeat", { lease, ttlMs: 300_000 });
        expect(beat.body.expiresInMs).toBeGreaterThan(200_000);
        if (usesRedis) expect(await redis.get(redisKey)).toBe(lease);
        expect((await onLock("a/release", { lease })).body).toEqual({ released: true });
        held = await acquire("a", "ann");
        expect(held.fence).toBeGreaterThan(fence);
        expect((await redis.get(redisKey)) === held.lease).toBe(usesRedis);
      }
    }
  });
});
