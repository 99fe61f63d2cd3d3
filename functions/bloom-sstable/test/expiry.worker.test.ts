import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env, exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { newStore } from "./new-store.ts";

const HOUR_MS = 60 * 60_000;

function opened() {
  const { name, call } = newStore(exports.default, inject("apiKey"));
  const stub = env.SSTABLE_STORE.getByName(`${env.INSTANCE}/test/${name}`);
  return { call, stub };
}

describe("a login code that is valid for an hour", () => {
  it("reports its remaining TTL in every response, also after a restart", async ({ expect }) => {
    const { call, stub } = opened();
    await call("PUT", `/keys/ann?ttlMs=${HOUR_MS}`, { body: "1234" });
    const put = { key: "bob", valueBase64: btoa("5678"), ttlMs: HOUR_MS };
    const operations = [{ put }, { put: { key: "name", valueBase64: btoa("1") } }];
    await call("POST", "/batch", { body: { operations } });
    await evictDurableObject(stub);
    const read = await call("GET", "/keys/ann");
    const { items: listed } = (await call("GET", "/keys")).body;
    const { items } = (await call("POST", "/mget", { body: { keys: ["ann", "bob", "name"] } }))
      .body;
    const lifeOf = ({ expiresInMs }: { expiresInMs?: number }) => expiresInMs;
    const lives = [Number(read.headers.get("Kv-Expires-In-Ms"))];
    for (const [ann, bob, name] of [listed, items].map((list) => list.map(lifeOf))) {
      lives.push(ann, bob);
      expect(name).toBeUndefined();
    }
    for (const expiresInMs of lives) {
      expect(expiresInMs).toBeGreaterThan(HOUR_MS - 60_000);
      expect(expiresInMs).toBeLessThanOrEqual(HOUR_MS);
    }
    expect((await call("GET", "/keys/name")).headers.get("Kv-Expires-In-Ms")).toBeNull();
  });

  it("has its space freed by an alarm, even without further calls", async ({ expect }) => {
    const { call, stub } = opened();
    const expiresAtMs = Date.now() + HOUR_MS;
    await call("PUT", `/keys/ann?ttlMs=${HOUR_MS}`, { body: "1234" });
    await call("POST", "/compact");
    const alarmMs = () => runInDurableObject(stub, (_, { storage }) => storage.getAlarm());
    await expect.poll(async () => (await alarmMs()) ?? 0).toBeGreaterThanOrEqual(expiresAtMs);
    expect(await alarmMs()).toBeLessThanOrEqual(Date.now() + HOUR_MS);
  });

  it("can be recreated once it has expired, and not before", async ({ expect }) => {
    const { call } = opened();
    const headers = { "If-None-Match": "*" };
    const create = (ttlMs: number) =>
      call("PUT", `/keys/ann?ttlMs=${ttlMs}`, { body: "1", headers });
    expect((await create(HOUR_MS)).status).toBe(201);
    expect((await create(HOUR_MS)).status).toBe(412);
    await call("PUT", "/keys/ann?ttlMs=1", { body: "2" });
    await expect.poll(async () => (await call("GET", "/keys/ann")).status).toBe(404);
    expect((await create(HOUR_MS)).status).toBe(201);
  });

  it("is rejected with an invalid TTL", async ({ expect }) => {
    const { call } = opened();
    for (const ttlMs of [0, 1.5, -1, 366 * 24 * HOUR_MS + 1]) {
      const put = { key: "ann", valueBase64: "", ttlMs };
      const batch = await call("POST", "/batch", { body: { operations: [{ put }] } });
      const single = await call("PUT", `/keys/ann?ttlMs=${ttlMs}`, { body: "1" });
      expect([batch.body.code, single.body.code]).toEqual(["bad_body", "bad_query"]);
    }
    expect((await call("GET", "/keys")).body.items).toEqual([]);
  });
});
