/**
 * @module
 * Fills the database under each pattern, and frees space as the runbook describes until writes work again. The stack has one
 * Redis for all patterns, like a default deployment.
 */

import { Redis } from "ioredis";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { maintainTopic } from "../../../durable-objects/line-streams/topic-maintenance.ts";
import { callSql } from "../../../local/testing/processes/stack-calls.ts";
import {
  freeBases,
  type StartedStack,
  startStack,
} from "../../../local/testing/processes/started-stack.ts";
import { directRedis } from "../../../local/testing/stores/direct-stores.ts";
import { useTempDir } from "../../../local/testing/temp-dir.ts";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { sleep } from "../../../shared/kernel/time.ts";

const MIB = 1024 * 1024;
const LARGE = "x".repeat(65_000);
/** With `LARGE` values, these hold over 3 MB. */
const KEYS = names(50);
const SOON = { timeout: 30_000, interval: 20 };

const dataDir = useTempDir();
let running: StartedStack;
let redis: Redis;
let kv: Client;

beforeAll(async () => {
  running = await startStack({ bases: await freeBases(), dataDir, more: ["--single-database"] });
  const { port, token } = running.stack.redis.main;
  redis = new Redis({ port, password: token });
  kv = createClient({ url: running.stack.url, key: running.stack.key });
});

afterEach(() => redis.config("SET", "maxmemory", 0));

afterAll(async () => {
  redis.disconnect();
  await running.stop();
});

function names(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `k${index}`);
}

async function inTurn<Item>(items: readonly Item[], work: (item: Item) => Promise<unknown>) {
  for (const item of items) await work(item);
}

type Write = (options: { readonly deadlineMs: number }) => Promise<unknown>;

/** The error's detail, or "written". The deadline is short, because a client retries until then. */
function resultOf(write: Write): Promise<string> {
  return write({ deadlineMs: 500 }).then(
    () => "written",
    (error: Error) => error.message,
  );
}

/** The limit that the test must get Redis under by deleting data. */
let limitBytes = 0;

/**
 * Keeps Redis full until `expectFreed`. A limit just below its usage would not, because its buffers shrink and the data
 * of earlier tests is still being deleted.
 */
async function fillRedis(write: Write): Promise<void> {
  const info = await redis.info("memory");
  const bytes = (field: string) => Number(new RegExp(`${field}:(\\d+)`).exec(info)?.[1]);
  limitBytes = bytes("used_memory") - bytes("mem_not_counted_for_evict") - 1.5 * MIB;
  await redis.config("SET", "maxmemory", 1);
  await expectFull(write);
}

async function expectFull(write: Write): Promise<void> {
  await expect.poll(() => resultOf(write), SOON).toContain("Redis database is full");
  await expect(redis.set("probe", 1)).rejects.toThrow("OOM");
}

const expectWritable = (write: Write) => expect.poll(() => resultOf(write), SOON).toBe("written");

async function expectFreed(write: Write): Promise<void> {
  await redis.config("SET", "maxmemory", limitBytes);
  await expectWritable(write);
}

async function expectAlert(pattern: string): Promise<void> {
  const alerts = async () => {
    const response = await fetch(`${running.stack.url}/health/ready`);
    return Object(await response.json()).alarms;
  };
  const detail = expect.stringContaining(pattern);
  await expect.poll(alerts, SOON).toContainEqual({ cause: "redis_full", detail });
  await expect
    .poll(running.output, SOON)
    .toMatch(new RegExp(`"operation":"${pattern}\\..*"storeCode":"OOM"`));
}

/** For patterns whose own data is too small to fill a database. Returns a function that deletes the values. */
async function storeOtherData(): Promise<() => Promise<void>> {
  await inTurn(KEYS, (key) => kv.shards.set(key, LARGE));
  return () => inTurn(KEYS, (key) => kv.shards.delete(key));
}

/** Does now what `StreamMonitor` does 30 seconds after a limit has changed. */
async function runMonitorAlarm(topic: string): Promise<void> {
  const { tenant, redis: databases } = running.stack;
  const port = directRedis(databases.main.port, databases.main.token);
  const deadline = deadlineAfter(Date.now, SOON.timeout);
  const attempts = { deadline, clock: Date.now, random: Math.random, sleep };
  const parts = { redis: port, attempts, newId: () => crypto.randomUUID() };
  const round = maintainTopic(parts, { instance: "local", tenant, topic });
  expect(await round.finally(port.close)).not.toBeNull();
}

/** Throws the problem, as the methods do. */
async function dataOf<Data>(
  call: Promise<{
    readonly data?: Data | undefined;
    readonly error?: { detail: string } | undefined;
  }>,
): Promise<Data | undefined> {
  const { data, error } = await call;
  if (error) throw new Error(error.detail);
  return data;
}

describe("a full Redis", () => {
  for (const [pattern, id] of [
    ["ring", "coordinator-ring"],
    ["quorum", "quorum-consistency"],
    ["shards", "sharding-replica"],
  ] as const) {
    it(`accepts writes again after keys of the ${pattern} are deleted`, async () => {
      const space = kv[pattern];
      const write: Write = (options) => space.set("new", 1, options);
      await inTurn(KEYS, (key) => space.set(key, LARGE));
      await fillRedis(write);
      await expectAlert(id);
      expect(await space.get("k0")).toBe(LARGE);
      const lateRetry = { path: { key: "k1" }, query: { lateRetry: "true" } } as const;
      await dataOf(kv.request(`DELETE /${id}/keys/{key}`, lateRetry));
      expect(await space.get("k1")).toBeNull();
      await inTurn(KEYS, (key) => space.delete(key));
      await expectFreed(write);
      expect(await space.get("k0")).toBeNull();
    });
  }

  it("delivers and acknowledges messages, and accepts new ones after a retention is set", async () => {
    const topic = kv.topic("jobs", { partitions: 1 });
    const write: Write = (options) => topic.send(1, options);
    await inTurn(KEYS, () => topic.send(LARGE));
    await topic.send("later", { delayMs: 60_000, idempotencyKey: "later" });
    await fillRedis(write);
    expect(await topic.cancel("later")).toMatchObject({ cancelled: 1 });
    const stop = new AbortController();
    let received = 0;
    const count = () => void (++received === KEYS.length && stop.abort());
    await topic
      .group("workers", { maxDeliveries: 5 })
      .consume(count, { parallel: 10, signal: stop.signal });
    expect((await topic.stats()).groups).toMatchObject([{ lag: 0, pending: 0 }]);
    await expectFull(write);
    await kv.topic("jobs", { partitions: 1, retentionMs: 1, revision: 2 }).stats();
    await runMonitorAlarm("jobs");
    await expectFreed(write);
  });

  it("accepts messages again after a topic is deleted", async () => {
    const path = { topic: "abandoned", group: "gone" };
    const write: Write = (options) => kv.topic("other", { partitions: 1 }).send(1, options);
    await inTurn(KEYS, () => kv.topic(path.topic, { partitions: 1 }).send(LARGE));
    await dataOf(kv.request("PUT /line-streams/topics/{topic}/groups/{group}", { path, body: {} }));
    await fillRedis(write);
    await dataOf(kv.request("DELETE /line-streams/topics/{topic}/groups/{group}", { path }));
    await dataOf(
      kv.request("DELETE /line-streams/topics/{topic}", { path: { topic: path.topic } }),
    );
    await expectFreed(write);
  });

  it("removes members, and accepts scores again after a board is reset", async () => {
    const path = { board: "large" };
    const board = kv.leaderboard(path.board, { mode: "best" });
    const write: Write = (options) => board.submit("new", 1, options);
    await board.submit("ann", 1);
    const metadata = { text: "x".repeat(900) };
    await inTurn(names(35), (batch) => {
      const scores = names(100).map((name) => ({ member: batch + name, score: 1, metadata }));
      return dataOf(
        kv.request("POST /leaderboard/boards/{board}/scores/batch", { path, body: { scores } }),
      );
    });
    await fillRedis(write);
    await expectFull((options) =>
      kv.leaderboard("new", { mode: "best" }).submit("ann", 1, options),
    );
    // This definition is new to the client, as any is in a cold isolate.
    await kv.leaderboard(path.board, { mode: "best", revision: 1 }).remove("ann");
    expect(await board.rank("ann")).toBeNull();
    await dataOf(kv.request("POST /leaderboard/boards/{board}/reset", { path }));
    await expectFreed(write);
  });

  it("signs users out, and accepts sessions again", async () => {
    const deleteOtherData = await storeOtherData();
    const { url } = running.stack;
    const signIn = (options = {}) =>
      kv.request("POST /session-store/sessions", { body: { userId: "ann" }, ...options });
    const write: Write = (options) => dataOf(signIn(options));
    const signOut = async (path: string, { response }: Awaited<ReturnType<typeof signIn>>) => {
      const cookie = response?.headers.getSetCookie()[0]?.split(";")[0] ?? "";
      const headers = { cookie, origin: url, "kv-deadline-ms": "10000" };
      expect((await fetch(`${url}${path}`, { method: "DELETE", headers })).ok).toBe(true);
    };
    const [phone, laptop, tablet] = [
      await signIn(),
      await signIn(),
      await signIn(),
      await signIn(),
    ];
    const sessions = kv.sessions("ann");
    await fillRedis(write);
    await signOut("/session-store/session", phone);
    await sessions.end(laptop.data?.publicId ?? "");
    expect(await sessions.list()).toHaveLength(2);
    await signOut("/session-store/sessions", tablet);
    expect(await sessions.endAll()).toEqual({ ended: 1 });
    await expectFull(write);
    await deleteOtherData();
    await expectFreed(write);
  });

  it("resets keys and deletes policies, and counts again", async () => {
    const deleteOtherData = await storeOtherData();
    const policy = {
      algorithm: "gcra",
      limit: 1_000,
      windowMs: 3_600_000,
      onError: "closed",
    } as const;
    const path = { policy: "api" };
    const write: Write = (options) =>
      dataOf(
        kv.request("POST /rate-limiting/policies/{policy}/settle", {
          path,
          body: { key: "bob", units: 1 },
          ...options,
        }),
      );
    await kv.rateLimit("api", policy).check("ann", { cost: 500 });
    await kv.rateLimit("unused", policy).check("ann");
    await fillRedis(write);
    const cold = kv.rateLimit("api", { ...policy, revision: 1 });
    await cold.reset("ann");
    expect(await cold.usage("ann")).toMatchObject({ remaining: 1_000 });
    await dataOf(
      kv.request("DELETE /rate-limiting/policies/{policy}", { path: { policy: "unused" } }),
    );
    await expectFull(write);
    await deleteOtherData();
    await expectFreed(write);
  });

  it("renews and releases leases, and grants locks again", async () => {
    const deleteOtherData = await storeOtherData();
    const LOCK = "POST /distributed-lock/{space}/locks/{name}";
    const body = { owner: "ann", ttlMs: 60_000 };
    const write: Write = (options) => {
      const path = { space: "main", name: crypto.randomUUID() };
      return dataOf(kv.request(`${LOCK}/acquire`, { path, body, ...options }));
    };
    const path = { space: "main", name: "held" };
    const held = await dataOf(kv.request(`${LOCK}/acquire`, { path, body }));
    const { lease = "", redisKey = "" } = { ...held };
    await fillRedis(write);
    await expectAlert("distributed-lock");
    await dataOf(kv.request(`${LOCK}/heartbeat`, { path, body: { lease } }));
    expect(await redis.exists(redisKey)).toBe(1);
    await dataOf(kv.request(`${LOCK}/release`, { path, body: { lease } }));
    await expect.poll(() => redis.exists(redisKey), SOON).toBe(0);
    await expectFull(write);
    await deleteOtherData();
    await expectFreed(write);
  });

  it("still writes items, and caches again after entries are invalidated", async () => {
    await inTurn(KEYS, (key) => kv.cached(key, () => LARGE, { ttlMs: 60_000 }));
    await kv.items.set("price", 1);
    await kv.items.get("price");
    const write: Write = (options) => kv.shards.set("new", 1, options);
    await fillRedis(write);
    await kv.items.set("price", 2);
    expect(await kv.items.get("price")).toBe(2);
    await dataOf(kv.request("POST /cache-aside/invalidate", { body: { ids: KEYS } }));
    await expectFreed(write);
    await kv.cached("k0", () => "first", { ttlMs: 60_000 });
    expect(await kv.cached("k0", () => "second", { ttlMs: 60_000 })).toBe("first");
  });
});

describe("a full Postgres", () => {
  const sql = (query: string) => callSql(running.stack, query);
  /** Like Neon, it rejects inserts and updates while the files are too large, but no deletes. */
  const LIMIT = `CREATE FUNCTION size_limit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF pg_total_relation_size('edge_kv_items') > ${MIB / 2} THEN RAISE disk_full; END IF; RETURN NEW; END $$`;

  it("accepts items again after some are deleted and it is vacuumed", async () => {
    const write: Write = (options) => kv.items.set("new", 1, options);
    await kv.items.set("recent", 1);
    await sql(`INSERT INTO edge_kv_items (instance, tenant, id, value, version, updated_at)
      SELECT instance, tenant, 'k' || n, (SELECT to_json(string_agg(md5(n || '.' || m), '')) FROM generate_series(1, 1000) m), 0, now()
      FROM edge_kv_items, generate_series(0, ${KEYS.length - 1}) n WHERE id = 'recent'`);
    expect(await kv.items.get("k0")).toHaveLength(32_000);
    await sql(LIMIT);
    await sql(
      "CREATE TRIGGER size_limit BEFORE INSERT OR UPDATE ON edge_kv_items FOR EACH ROW EXECUTE FUNCTION size_limit()",
    );
    await expect.poll(() => resultOf(write), SOON).toMatch(/is full.*delete items.*VACUUM FULL/);

    // A duplicate of its write could still arrive, and would resurrect it.
    await expect
      .poll(() => resultOf((options) => kv.items.delete("recent", options)), SOON)
      .toContain("is full");
    expect(await kv.items.get("recent")).toBe(1);
    await inTurn([...KEYS, "missing"], (key) => kv.items.delete(key));
    expect(await kv.items.get("k0")).toBeNull();
    await sql("VACUUM FULL");
    await expectWritable(write);
  });
});
