import { evictDurableObject, runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env, exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { shardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { createHttpCalls } from "./http-calls.ts";

const { call, newKey } = createHttpCalls(exports.default, inject("apiKey"));
async function redis(...command: readonly string[]): Promise<void> {
  const { url, token } = inject("redis");
  const headers = { Authorization: `Bearer ${token}` };
  await fetch(url, { method: "POST", headers, body: JSON.stringify(command) });
}

const sessionOf = ({ headers }: { headers: Headers }) => headers.get("Kv-Session") ?? "";

describe("a key over HTTP", () => {
  it("is written and read in one round trip each, and every response carries a session", async ({
    expect,
  }) => {
    const path = `/keys/${newKey()}`;
    await call("GET", path);
    await call("DELETE", path);
    const written = await call("PUT", path, { body: "1", headers: { "Content-Type": "text/x" } });
    expect(written.status).toBe(201);
    expect(written.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    expect(written.headers.get("Kv-Served-By")).toMatch(/^shard-[123]\/primary$/);
    const read = await call("GET", path, { headers: { "Kv-Session": sessionOf(written) } });
    expect([read.status, read.text, read.headers.get("Content-Type")]).toEqual([
      200,
      "1",
      "text/x",
    ]);
    expect(read.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    expect(read.headers.get("ETag")).toBe(`"${written.body.version}"`);
    const deleted = await call("DELETE", path);
    const missing = await call("GET", path);
    expect([deleted.status, missing.status, missing.body.code]).toEqual([204, 404, "not_found"]);
    for (const reply of [written, read, deleted, missing]) {
      expect(sessionOf(reply)).toMatch(/^[\w-]{1,2048}$/);
    }
  });

  it("changes only if the condition holds, and only once if a write is retried", async ({
    expect,
  }) => {
    const path = `/keys/${newKey()}`;
    const once = { "Idempotency-Key": "once", "If-None-Match": "*" };
    const first = await call("PUT", path, { body: "1", headers: once });
    const again = await call("PUT", path, { body: "1", headers: once });
    expect([first.status, again.status, again.text]).toEqual([201, 201, first.text]);
    expect(again.headers.get("Idempotency-Replayed")).toBe("true");
    const rejected = await call("PUT", path, { body: "2", headers: { "If-Match": '"other"' } });
    expect(rejected).toMatchObject({ status: 412, body: { outcome: "not_applied" } });
    expect(rejected.headers.get("ETag")).toBe(`"${first.body.version}"`);
  });

  it("reports its remaining TTL, and expires after that", async ({ expect }) => {
    const path = `/keys/${newKey()}`;
    const leftMs = async () => (await call("GET", path)).headers.get("Kv-Expires-In-Ms");
    expect((await call("PUT", `${path}?ttlMs=60000`, { body: "1" })).status).toBe(201);
    expect(Number(await leftMs())).toBeGreaterThan(0);
    expect(Number(await leftMs())).toBeLessThanOrEqual(60_000);
    expect((await call("PUT", `${path}?ttlMs=1`, { body: "1" })).status).toBe(200);
    await expect.poll(async () => (await call("GET", path)).status).toBe(404);
    const unless = { "If-None-Match": "*" };
    expect((await call("PUT", path, { body: "2", headers: unless })).status).toBe(201);
    expect(await leftMs()).toBeNull();
    const rejected = await call("PUT", `${path}?ttlMs=0`, { body: "3" });
    expect([rejected.status, rejected.body.code]).toEqual([400, "bad_query"]);
  });

  it("is not written under a lower fencing token than before", async ({ expect }) => {
    const path = `/keys/${newKey()}`;
    const under = (fence: number) => ({ "Kv-Fence": `jobs/lock/${fence}` });
    expect((await call("PUT", path, { body: "1", headers: under(9) })).status).toBe(201);
    const late = await call("PUT", path, { body: "2", headers: under(8) });
    expect(late).toMatchObject({ status: 409, body: { code: "stale_fence", highest: 9 } });
    const many = { items: [{ key: "k", valueBase64: "MQ==" }] };
    const unchecked = await call("POST", "/mset", { body: many, headers: under(9) });
    expect(unchecked).toMatchObject({ status: 400, body: { code: "bad_header" } });
  });

  it("rejects a malformed session", async ({ expect }) => {
    for (const session of ["no session", "AAAA", "x".repeat(3_000)]) {
      const headers = { "Kv-Session": session };
      const read = await call("GET", "/keys/k", { headers });
      const written = await call("PUT", "/keys/k", { body: "1", headers });
      expect([read.body.code, written.body.code]).toEqual(["bad_session", "bad_session"]);
    }
  });
});

describe("many keys over HTTP", () => {
  it("are written and read with one request, because these shards share a database", async ({
    expect,
  }) => {
    const keys = Array.from({ length: 30 }, newKey);
    const items = keys.map((key) => ({ key, valueBase64: btoa(key) }));
    const written = await call("POST", "/mset", { body: { items } });
    expect(written.status).toBe(200);
    expect(written.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    expect(written.body.items.map(({ status }: { status: number }) => status)).toEqual(
      keys.map(() => 201),
    );
    const requested = [...keys, "not there", keys[0]];
    const read = await call("POST", "/mget", { body: { keys: requested } });
    expect(read.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    expect(read.body.items).toEqual([
      ...items.map((item, index) => ({
        ...item,
        status: 200,
        version: written.body.items[index].version,
        contentType: "application/octet-stream",
      })),
      { key: "not there", status: 404 },
      expect.objectContaining({ key: keys[0], status: 200 }),
    ]);
  });

  it("are written once under an Idempotency-Key, which a single-key write may reuse", async ({
    expect,
  }) => {
    const key = newKey();
    const headers = { "Idempotency-Key": "once" };
    const put = await call("PUT", `/keys/${key}`, { body: "1", headers });
    const body = { items: [{ key, valueBase64: btoa("2") }] };
    const first = await call("POST", "/mset", { body, headers });
    expect(first.body.items).toEqual([{ key, status: 200, version: expect.any(String) }]);
    expect(first.body.items[0].version).not.toBe(put.body.version);
    await call("DELETE", `/keys/${key}`);
    expect((await call("POST", "/mset", { body, headers })).text).toBe(first.text);
    expect((await call("GET", `/keys/${key}`)).status).toBe(404);
    const other = { items: [{ key, valueBase64: btoa("3") }] };
    const mismatch = await call("POST", "/mset", { body: other, headers });
    expect(mismatch.body.items).toEqual([{ key, status: 422, outcome: "not_applied" }]);
  });

  it("expire independently", async ({ expect }) => {
    const [brief, lasting] = [newKey(), newKey()];
    const items = [
      { key: brief, valueBase64: "MQ==", ttlMs: 60_000 },
      { key: lasting, valueBase64: "MQ==" },
    ];
    expect((await call("POST", "/mset", { body: { items } })).status).toBe(200);
    const read = await call("POST", "/mget", { body: { keys: [brief, lasting] } });
    expect(read.body.items[0].expiresInMs).toBeGreaterThan(0);
    expect(read.body.items[1]).not.toHaveProperty("expiresInMs");
    const body = { items: [{ key: brief, valueBase64: "MQ==", ttlMs: 0.5 }] };
    const rejected = await call("POST", "/mset", { body });
    expect([rejected.status, rejected.body.code]).toEqual([400, "bad_body"]);
  });

  it("get the status 413 when the response is full, and must not contain a key twice", async ({
    expect,
  }) => {
    const keys = Array.from({ length: 14 }, newKey);
    const valueBase64 = btoa("x".repeat(250_000));
    for (const half of [keys.slice(0, 7), keys.slice(7)]) {
      const items = half.map((key) => ({ key, valueBase64 }));
      expect((await call("POST", "/mset", { body: { items } })).status).toBe(200);
    }
    const read = await call("POST", "/mget", { body: { keys } });
    const statuses = read.body.items.map(({ status }: { status: number }) => status);
    expect(read.text.length).toBeLessThanOrEqual(4 * 1024 * 1024);
    expect(statuses).toEqual([...Array(12).fill(200), 413, 413]);
    const twice = [1, 2].map(() => ({ key: "k", valueBase64: "" }));
    const rejected = await call("POST", "/mset", { body: { items: twice } });
    expect([rejected.status, rejected.body.code]).toEqual([400, "bad_body"]);
  });

  it("are rejected if a key has no UTF-8 form", async ({ expect }) => {
    const key = "\ud800";
    const read = await call("POST", "/mget", { body: { keys: [key] } });
    const written = await call("POST", "/mset", { body: { items: [{ key, valueBase64: "" }] } });
    for (const { status, body } of [read, written]) {
      expect([status, body.code]).toEqual([400, "bad_body"]);
    }
  });
});

describe("shards over HTTP", () => {
  it("are listed with their slots, and a key is found on one of them", async ({ expect }) => {
    const { body } = await call("GET", "/shards");
    const primary = { state: "up", lagMs: 0 };
    expect(body).toMatchObject({ slots: 1_024, epoch: expect.any(Number) });
    expect(body.shards).toEqual(
      [342, 341, 341].map((slots, index) => ({
        id: `shard-${index + 1}`,
        state: "active",
        slots: expect.closeTo(slots, -1),
        primary,
        replicas: [],
      })),
    );
    const located = await call("GET", "/shards/locate?key=a%2Fb");
    expect(located.body).toEqual({
      slot: expect.any(Number),
      shard: expect.stringMatching(/^shard-[123]$/),
    });
  });

  it("are added, and give back all their slots when that is rolled back", async ({ expect }) => {
    const keys = Array.from({ length: 50 }, newKey);
    const items = keys.map((key) => ({ key, valueBase64: btoa(key) }));
    await call("POST", "/mset", { body: { items } });
    const shown = async () => {
      const { body } = await call("POST", "/mget", { body: { keys } });
      return body.items.map(({ valueBase64 }: { valueBase64: string }) => atob(valueBase64));
    };
    const directory = env.SHARD_DIRECTORY.getByName(env.INSTANCE);
    const started = await call("POST", "/shards", { body: { id: "shard-4" } });
    expect(started.status).toBe(202);
    const { migration } = started.body;
    const busy = await call("DELETE", "/shards/shard-1");
    expect([busy.status, busy.body.code]).toEqual([409, "migration_running"]);
    // The alarm may already be running by itself, in which case this returns at once.
    await runDurableObjectAlarm(directory);
    const state = async () => (await call("GET", `/migrations/${migration}`)).body;
    await expect
      .poll(state, { timeout: 60_000 })
      .toMatchObject({ phase: "switching", movedSlots: 256, totalSlots: 256 });
    expect(await shown()).toEqual(keys);
    const { body } = await call("GET", "/shards");
    expect(body.shards[3]).toMatchObject({ id: "shard-4", state: "joining", slots: 256 });
    expect((await call("POST", `/migrations/${migration}/rollback`)).status).toBe(202);
    await runDurableObjectAlarm(directory);
    await expect
      .poll(state, { timeout: 60_000 })
      .toMatchObject({ phase: "rolled_back", movedSlots: 0 });
    expect(await shown()).toEqual(keys);
    const late = await call("POST", `/migrations/${migration}/rollback`);
    expect([late.status, late.body.code]).toEqual([409, "too_late"]);
  });

  it("continue a migration at once when the directory has crashed", async ({ expect }) => {
    const directory = env.SHARD_DIRECTORY.getByName(env.INSTANCE);
    const farMs = Date.now() + 600_000;
    await runInDurableObject(directory, async (object, { storage }) => {
      await object.start("join", "shard-4");
      await storage.setAlarm(farMs);
    });
    await evictDurableObject(directory);
    const state = async () => (await call("GET", "/migrations/latest")).body;
    await expect.poll(state, { timeout: 60_000 }).toMatchObject({ movedSlots: 256 });
    await call("POST", "/migrations/latest/rollback");
    await runDurableObjectAlarm(directory);
    await expect.poll(state, { timeout: 60_000 }).toMatchObject({ phase: "rolled_back" });
  });

  it("reject an operator's impossible requests", async ({ expect }) => {
    const requested: readonly [string, string, object | undefined, number, string][] = [
      ["POST", "/shards", { id: "shard-1" }, 409, "already_member"],
      ["POST", "/shards", { id: "nobody" }, 422, "unknown_shard"],
      ["DELETE", "/shards/shard-4", undefined, 422, "unknown_shard"],
      ["POST", "/shards/shard-1/failover", undefined, 422, "no_candidate"],
      ["POST", "/shards/nobody/failover", undefined, 422, "unknown_shard"],
      ["GET", "/migrations/none", undefined, 404, "no_such_migration"],
      ["POST", "/migrations/none/rollback", undefined, 404, "no_such_migration"],
    ];
    for (const [method, path, body, status, code] of requested) {
      const reply = await call(method, path, body === undefined ? {} : { body });
      expect([path, reply.status, reply.body.code]).toEqual([path, status, code]);
    }
  });

  it("that come back empty return `data_lost` until the loss is accepted", async ({ expect }) => {
    const keys = Array.from({ length: 20 }, newKey);
    const items = keys.map((key) => ({ key, valueBase64: "" }));
    await call("POST", "/mset", { body: { items } });
    await redis("DEL", ...shardKeys(env.INSTANCE, "shard-2").stripes());
    const statuses = async () => {
      const replies = await Promise.all(keys.map((key) => call("GET", `/keys/${key}`)));
      return new Set(replies.map(({ status, body }) => `${status} ${body?.code ?? ""}`));
    };
    expect(await statuses()).toEqual(new Set(["200 ", "503 data_lost"]));
    const given = await call("POST", "/bootstrap", { body: { discard: true } });
    expect([given.status, given.body.emptySlots > 300]).toEqual([202, true]);
    expect(await statuses()).toEqual(new Set(["200 "]));
  });
});
