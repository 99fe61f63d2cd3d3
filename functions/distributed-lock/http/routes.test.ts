import { describe, it, onTestFinished, vi } from "vitest";
import type { AcquireOutcome } from "../../../durable-objects/distributed-lock/queue/lock-queue.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { toHono } from "../../http/hono-routes.ts";
import { createMountableApp } from "../../http/mountable-routes.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { depsFor } from "../../runtime/deps.ts";
import type { LockServerStub } from "../lock-calls.ts";
import { distributedLockRoutes } from "./routes.ts";

const ENV = {
  UPSTASH_REDIS_REST_URL: "http://localhost:1",
  UPSTASH_REDIS_REST_TOKEN: "none",
};
const CALLER = { tenant: "test", scopes: ["read", "write", "admin"] } as const;
const EFFORT = { trips: 0, tookMs: 0 };

/** The routes, backed by the given stub of the Durable Object. */
function serviceOver(object: Partial<LockServerStub>, settings: object = ENV) {
  const env = { ...settings, LOCK_SERVER: { getByName: () => object } };
  const app = createMountableApp(toHono(distributedLockRoutes), { caller: () => CALLER });
  const works: Promise<unknown>[] = [];
  const context = { waitUntil: (work: Promise<unknown>) => works.push(work) };
  const send = async (method: string, path: string, body?: object) => {
    const headers = withLongDeadline({ "Content-Type": "application/json" });
    const init = { method, headers, ...(body === undefined ? {} : { body: JSON.stringify(body) }) };
    return await app.request(path, init, env, context as never);
  };
  const call = async (...args: Parameters<typeof send>) => {
    const reply = await send(...args);
    return { status: reply.status, body: (await reply.json()) as Record<string, unknown> };
  };
  const takeMetrics = () =>
    JSON.stringify(depsFor(env, { deadlineMs: 1, waitUntil() {} }).isolate.metrics.drain());
  return { ask: send, call, works, takeMetrics };
}

describe("an unusable setting", () => {
  const { UPSTASH_REDIS_REST_URL, UPSTASH_REDIS_REST_TOKEN } = ENV;
  const database = { url: UPSTASH_REDIS_REST_URL, token: UPSTASH_REDIS_REST_TOKEN };
  const shards = [{ id: "s", primary: database, replicas: [] }];

  it.for([
    [{ UPSTASH_REDIS_REST_URL }, "UPSTASH_REDIS_REST_TOKEN is not set"],
    [{ UPSTASH_REDIS_REST_TOKEN }, "UPSTASH_REDIS_REST_URL is not set"],
    [{ UPSTASH_REDIS_REST_URL: "redis://x" }, "UPSTASH_REDIS_REST_URL is malformed"],
    [{ UPSTASH_REDIS_REST_TOKEN: "a b" }, "UPSTASH_REDIS_REST_URL is not set"],
    [{ REDIS_NODES: "[]" }, "REDIS_NODES is malformed"],
    [{ REDIS_NODES_2: "[" }, "REDIS_NODES_2 is not valid JSON"],
    [{ REDIS_SHARDS: shards }, "UPSTASH_REDIS_REST_URL is not set"],
    [{ INSTANCE: "a b" }, "INSTANCE is malformed"],
  ] as const)(
    "is named in the error, with no fallback to locks without Redis: %j",
    async ([settings, output], { expect }) => {
      spyOnLog("error");
      const { call } = serviceOver({}, settings);
      const { body } = await call("POST", "/s/locks/a/acquire", { owner: "ann", ttlMs: 1_000 });
      expect(body).toMatchObject({
        code: "not_configured",
        detail: expect.stringContaining(output),
      });
    },
  );
});

describe("too few nodes", () => {
  it("report no outcome for a read, and an accurate outcome for a forced release", async ({
    expect,
  }) => {
    vi.useFakeTimers().setTimerTickMode("nextTimerAsync");
    onTestFinished(() => void vi.useRealTimers());
    for (const outcome of ["not_applied", "unknown"] as const) {
      const { call } = serviceOver({
        inspect: async () => ({ kind: "too_few_nodes", ...EFFORT }),
        force: async () => ({ kind: "too_few_nodes", outcome, trips: 2 }),
      });
      const read = await call("GET", "/s/locks/a");
      expect([read.status, read.body["code"]]).toEqual([503, "too_few_nodes"]);
      expect(read.body).not.toHaveProperty("outcome");
      const forced = await call("DELETE", "/s/locks/a");
      expect(forced.body).toMatchObject({ code: "too_few_nodes", outcome });
    }
  });

  it("are explained when the databases' quota is exhausted", async ({ expect }) => {
    const rejected = { kind: "too_few_nodes", refusal: "MAX_REQUESTS", ...EFFORT } as const;
    const { call } = serviceOver({
      acquire: async () => rejected,
      heartbeat: async () => rejected,
      inspect: async () => rejected,
      force: async () => ({ ...rejected, outcome: "not_applied" }),
    });
    for (const result of [
      await call("POST", "/s/locks/a/acquire", { owner: "ann", ttlMs: 1_000, waitMs: 0 }),
      await call("POST", "/s/locks/a/heartbeat", { lease: "l" }),
      await call("GET", "/s/locks/a"),
      await call("DELETE", "/s/locks/a"),
    ]) {
      const detail = expect.stringContaining("Upgrade the plan in the Upstash console");
      expect(result.body).toMatchObject({ code: "too_few_nodes", retryable: false, detail });
    }
  });

  it("name the error that a node has responded with", async ({ expect }) => {
    const { call } = serviceOver({
      acquire: async () => ({ kind: "too_few_nodes", rejection: "READONLY", ...EFFORT }),
    });
    const { body } = await call("POST", "/s/locks/a/acquire", {
      owner: "ann",
      ttlMs: 1_000,
      waitMs: 0,
    });
    expect(body).toMatchObject({
      retryable: true,
      detail: expect.stringContaining("is a replica"),
    });
  });

  it("count toward the alert as `redis_refused` when the databases' quota is exhausted", async ({
    expect,
  }) => {
    const { call, takeMetrics } = serviceOver({
      inspect: async () => ({ kind: "too_few_nodes", refusal: "MAX_REQUESTS", ...EFFORT }),
    });
    takeMetrics();
    await call("GET", "/s/locks/a");
    expect(takeMetrics()).toContain("failure:redis_refused");
  });
});

describe("a request that waits for a lock", () => {
  it("is kept alive until it has a result, so that a disconnect is reported", async ({
    expect,
  }) => {
    const results: ((result: AcquireOutcome & typeof EFFORT) => void)[] = [];
    const { call, works } = serviceOver({
      acquire: () => new Promise((resolve) => results.push(resolve)),
    });
    const reply = call("POST", "/s/locks/a/acquire", { owner: "ann", ttlMs: 1_000, waitMs: 1_000 });
    const atRest = () => new Promise((resolve) => setImmediate(resolve, false));
    while (results.length === 0) await atRest();
    const [work] = works;
    const isOver = () => Promise.race([work?.then(() => true), atRest()]);
    expect([works.length, await isOver()]).toEqual([1, false]);
    results[0]?.({ kind: "held", holder: "bob", position: 1, retryAfterMs: 1, ...EFFORT });
    expect((await reply).status).toBe(423);
    expect(await isOver()).toBe(true);
  });

  it("receives the lease's remaining time as of sending, however late that is", async ({
    expect,
  }) => {
    onTestFinished(() => void vi.unstubAllGlobals());
    // The stream pulls a byte only when it is read.
    vi.stubGlobal("FixedLengthStream", function stream() {
      return new TransformStream();
    });
    const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
    const lease = { lease: "l", fence: 1, expiresInMs: 1_000, holdDeadlineInMs: 1_200 };
    const { ask: send } = serviceOver({
      acquire: async () => {
        await sleep(150);
        return { kind: "granted", ...lease, isReplayed: false, ...EFFORT, tookMs: 150 };
      },
    });
    const reply = await send("POST", "/s/locks/a/acquire", {
      owner: "ann",
      ttlMs: 1_000,
      waitMs: 1_000,
    });
    await sleep(300);
    const received = (await reply.json()) as Record<string, number>;
    expect(received["expiresInMs"]).toBeLessThanOrEqual(710);
    expect(received["holdDeadlineInMs"]).toBeLessThanOrEqual(910);
  });
});
