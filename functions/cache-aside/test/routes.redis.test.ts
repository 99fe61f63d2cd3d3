import { describe, it, onTestFinished, vi } from "vitest";
import { holdDelays } from "../../../local/testing/faults/hold-delays.ts";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { STALLED_MS_MAX } from "../../../shared/kernel/deadline.ts";
import { DEADLINE_MS_MAX } from "../../http/request/headers.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { cacheAside } from "../index.ts";
import { GRANT_TTL_MS, LEASE_MS } from "../redis/cache.ts";
import { fillOperationRecords, formatRead, withLongTimeouts } from "./fixture.ts";
import { createService } from "./service.ts";
import { createWholeWorker, envOf } from "./whole-worker.ts";

const stores = useTestStores("redis", "postgres");
const direct = useDirectRedis(stores.redis);

const addresses = () => ({ redis: stores.redis, databaseUrl: stores.postgres.databaseUrl });
const isolate = () => createWholeWorker(stores);

/** A direct connection to Postgres, bypassing the Worker. */
const directly = () => createService(addresses()).stores().postgres;

const problemOf = ({ status, text }: { readonly status: number; readonly text: string }) => {
  const { code, retryable, outcome } = JSON.parse(text);
  return { status, code, retryable, ...(outcome === undefined ? {} : { outcome }) };
};

const sourceOf = ({ headers }: { readonly headers: Headers }) => headers.get("Cache-Status");

describe("a fresh database", () => {
  it("gets its tables from the first requests, however many come at once", async ({ expect }) => {
    const { put, get } = isolate();
    const ids = Array.from({ length: 10 }, (_, n) => `first-${n}`);
    const [reads, writes] = await Promise.all([
      Promise.all(ids.map((id) => get(`none-${id}`))),
      Promise.all(ids.map((id) => put(id, "1"))),
    ]);
    expect(reads.map(({ status }) => status)).toEqual(ids.map(() => 404));
    expect(writes.map(({ status }) => status)).toEqual(ids.map(() => 201));
  });
});

describe("an app with two instances", () => {
  it("does not mix their outboxes", async ({ expect }) => {
    const app = cacheAside({ caller: () => ({ tenant: "test", scopes: ["read", "write"] }) });
    const works: Promise<unknown>[] = [];
    const context = { waitUntil: (work: Promise<unknown>) => works.push(work) };
    const instances = ["one", "two"].map((INSTANCE) => ({ ...envOf(stores), INSTANCE }));
    const headers = withLongDeadline({ "Content-Type": "application/json" });
    const put = (at: number) => {
      const init = { method: "PUT", body: "1", headers };
      return app.request(`/items/item-${at}`, init, instances[at % 2], context as never);
    };
    await put(0);
    await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map(put));
    for (const work of works) await work;
    const left = "SELECT instance FROM edge_kv_items_outbox WHERE instance IN ('one', 'two')";
    expect(await directly().query(left, [])).toEqual([]);
  });
});

describe("many misses at once through the whole Worker", () => {
  it("make one database query for each lease", async ({ expect }) => {
    const { put, get } = isolate();
    await put("herd", '"v"');
    stores.postgres.http.resetCounters();
    const startedMs = performance.now();
    // With more reads, this process could not handle the Redis replies in time, and reads would go to Postgres.
    const replies = await Promise.all(Array.from({ length: 50 }, () => get("herd")));
    // On a busy machine the first read may take longer than its lease. Then the next one loads the item too.
    const leases = 1 + Math.floor((performance.now() - startedMs) / LEASE_MS);
    expect(stores.postgres.http.counters().requests).toBeGreaterThan(0);
    expect(stores.postgres.http.counters().requests).toBeLessThanOrEqual(leases);
    expect(new Set(replies.map(({ status, text }) => `${status} ${text}`))).toEqual(
      new Set(['200 "v"']),
    );
  });
});

describe("while Redis is down", () => {
  it("reads come from Postgres, and Cache-Status says so", async ({ expect }) => {
    const { put, get } = isolate();
    await put("down", '"v"');
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    for (let n = 0; n < 7; n += 1) {
      const reply = await get("down");
      expect(reply).toMatchObject({ status: 200, text: '"v"' });
      expect(sourceOf(reply)).toBe("edge-kv; fwd=bypass; detail=redis_unavailable; ttl=0");
    }
    expect((await get("nothing-here")).status).toBe(404);
  });

  it("writes are applied, and report that reads can still return the old value", async ({
    expect,
  }) => {
    const { put, get, call } = isolate();
    await put("pending", '"v"');
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    const pending = await put("pending", '"w"');
    expect(problemOf(pending)).toEqual({
      status: 503,
      code: "invalidation_pending",
      retryable: true,
      outcome: "applied",
    });
    expect(pending.headers.get("Retry-After")).toBe("1");
    expect(pending.headers.get("ETag")).toMatch(/^"\d+"$/);
    expect((await get("pending")).headers.get("ETag")).toBe(pending.headers.get("ETag"));
    const weaker = await call("PUT", "items/pending?invalidate=async", '"x"');
    expect(weaker.status).toBe(200);
    expect(weaker.headers.get("Kv-Invalidation")).toBe("pending");
    expect(problemOf(await call("DELETE", "items/pending")).code).toBe("invalidation_pending");
    const ids = JSON.stringify({ ids: ["pending"] });
    expect(problemOf(await call("POST", "invalidate", ids))).toMatchObject({
      code: "redis_unavailable",
      outcome: expect.stringMatching(/^(unknown|not_applied)$/),
    });
    stores.redis.faults.clear();
    expect((await isolate().get("pending")).status).toBe(404);
  });

  it("a retry with the same Idempotency-Key does not write again", async ({ expect }) => {
    const { put } = isolate();
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    const headers = { "Idempotency-Key": "create", "If-None-Match": "*" };
    const [pending, keyless] = await Promise.all([
      put("repeated", '"v"', headers),
      put("keyless", "1"),
    ]);
    expect(problemOf(pending)).toMatchObject({ code: "invalidation_pending", outcome: "applied" });
    expect(JSON.parse(pending.text).detail).toContain(
      "retry the request with the same Idempotency-Key",
    );
    expect(JSON.parse(keyless.text).detail).toContain("send writes with an Idempotency-Key");
    stores.redis.faults.clear();
    const expireWrite = `UPDATE edge_kv_items SET ops = (
      SELECT jsonb_object_agg(key, jsonb_set(value, '{u}', '${Date.now() - 1_000}')) FROM jsonb_each(ops)
    ) WHERE id = 'repeated' RETURNING id`;
    expect(await directly().query(expireWrite, [])).toHaveLength(1);
    const repeated = await isolate().put("repeated", '"v"', headers);
    expect(repeated.status).toBe(201);
    expect(repeated.headers.get("Idempotency-Replayed")).toBe("true");
    expect(repeated.headers.get("ETag")).toBe(pending.headers.get("ETag"));
    const other = { ...headers, "Idempotency-Key": "other" };
    const refusals = [await put("repeated", '"w"', other), await put("repeated", '"w"', other)];
    expect(refusals.map(({ status }) => status)).toEqual([412, 412]);
    const replayed = refusals.map((reply) => reply.headers.get("Idempotency-Replayed"));
    expect(replayed).toEqual([null, "true"]);
  });

  it("reads beyond the limit for Postgres get 503", async ({ expect }) => {
    const { put, get } = isolate();
    await put("crowd", '"v"');
    stores.redis.faults.add({ target: "main", kind: "refuse" });
    stores.postgres.faults.add({ target: "postgres", kind: "delay", delayMs: 1 });
    const resume = holdDelays(stores.postgres.faults);
    let ended = 0;
    const read = () => get("crowd").finally(() => ++ended === 8 && resume());
    const replies = await Promise.all(Array.from({ length: 40 }, read));
    const refused = replies.filter(({ status }) => status === 503);
    expect(replies.filter(({ status }) => status === 200)).toHaveLength(32);
    expect(refused.map(problemOf)).toEqual(
      Array(8).fill({ status: 503, code: "overloaded", retryable: true }),
    );
    expect(refused[0]?.headers.get("Retry-After")).toBe("1");
  });
});

describe("while Postgres is down", () => {
  it("reads of cached items work, others get 503, and writes report their outcome", async ({
    expect,
  }) => {
    ignoreStalls();
    const { put, get } = isolate();
    await put("cached", '"v"');
    await get("cached");
    stores.postgres.faults.add({ target: "postgres", kind: "refuse" });
    const hit = await get("cached");
    expect(hit).toMatchObject({ status: 200, text: '"v"' });
    expect(sourceOf(hit)).toMatch(/^edge-kv; hit; ttl=\d+$/);
    expect(problemOf(await get("not-cached"))).toEqual({
      status: 503,
      code: "postgres_unavailable",
      retryable: true,
    });
    expect(problemOf(await put("cached", '"w"', { "Kv-Deadline-Ms": "1000" }))).toMatchObject({
      status: 503,
      outcome: expect.stringMatching(/^(unknown|not_applied)$/),
    });
  });
});

/**
 * Makes the next read wait for another read's lease until its deadline, however slow the machine is. The lease lasts as
 * long as its grant, and the clock jumps past the deadline after the first poll. In real time, the last poll has so short
 * a timeout that the read may bypass Redis instead.
 *
 * @returns a function that counts the requests for the lease.
 */
function outlastNextRead(): () => number {
  const realFetch = fetch;
  const realNow = Date.now;
  let leaseRequests = 0;
  const clock = vi
    .spyOn(Date, "now")
    .mockImplementation(
      () => realNow() + (leaseRequests > 1 ? DEADLINE_MS_MAX + STALLED_MS_MAX : 0),
    );
  // Matches the wait and its maximum.
  const leaseArgument = new RegExp(
    `${LEASE_MS}(?="?,"?${GRANT_TTL_MS})|(?<="absent","?)${LEASE_MS}`,
    "g",
  );
  const spy = vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
    const body = String(init?.body).replace(leaseArgument, `${GRANT_TTL_MS}`);
    const response = await realFetch(url, { ...init, body });
    if (body !== init?.body) leaseRequests += 1;
    return response;
  });
  onTestFinished(() => {
    spy.mockRestore();
    clock.mockRestore();
  });
  return () => leaseRequests;
}

describe("a slow database", () => {
  it("returns 504 to reads that are waiting for another read to load the item", async ({
    expect,
  }) => {
    const { put, get } = isolate();
    await put("slow", '"v"');
    const loader = createService(addresses(), { redis: withLongTimeouts(direct) });
    const held = loader.holdNextQuery();
    const first = loader.read({ instance: "routes", tenant: "test", id: "slow" }, 60_000);
    const release = await held;
    const leaseRequests = outlastNextRead();
    const waiter = await get("slow");
    expect(problemOf(waiter)).toMatchObject({ status: 504, code: "deadline" });
    expect(waiter.text).toContain("Another request is loading this value");
    expect(leaseRequests()).toBe(2);
    release();
    expect(formatRead(await first)).toBe('miss "v"');
    await loader.settled();
    expect((await get("slow")).status).toBe(200);
  });
});

describe("an item with too many writes", () => {
  it("responds with 503 and the reason after the deadline", async ({ expect }) => {
    ignoreStalls({ aheadMs: 3_000 });
    const { put } = isolate();
    await put("hot", "1");
    await fillOperationRecords(directly(), { instance: "routes", tenant: "test", id: "hot" });
    expect(problemOf(await put("hot", "2", { "Kv-Deadline-Ms": "1000" }))).toEqual({
      status: 503,
      code: "too_many_ops",
      retryable: true,
      outcome: "not_applied",
    });
  });

  it("reports the outcome as unknown if an attempt got no response", async ({ expect }) => {
    ignoreStalls({ aheadMs: 3_000 });
    const { put } = isolate();
    await put("hot-and-lost", "1");
    await fillOperationRecords(directly(), {
      instance: "routes",
      tenant: "test",
      id: "hot-and-lost",
    });
    stores.postgres.faults.add({ target: "postgres", kind: "drop-request", count: 1 });
    const refused = await put("hot-and-lost", "2", { "Kv-Deadline-Ms": "1000" });
    expect(problemOf(refused)).toMatchObject({ code: "too_many_ops", outcome: "unknown" });
  });
});
