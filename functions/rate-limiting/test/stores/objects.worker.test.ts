/**
 * @module
 * The limiter on the real class `LimitCounter`.
 */

import {
  abortAllDurableObjects,
  listDurableObjectIds,
  runDurableObjectAlarm,
  runInDurableObject,
} from "cloudflare:test";
import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { describe, it } from "vitest";
import { SWEEP_ROWS_MAX } from "../../../../durable-objects/rate-limiting/rows.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { hash32 } from "../../../../shared/kernel/encoding/hash32.ts";
import { patterns } from "../../../library/index.ts";
import { createObjectLookup, objectBinding } from "../../../runtime/durable-object-call.ts";
import { CHECK_TIMEOUT_MS_MAX } from "../../check.ts";
import type { LimitCounterStub } from "../../durable-object/object-store.ts";
import { createLimiter } from "../../limiter.ts";
import { rateLimit } from "../../middleware.ts";

const HOUR_MS = 3_600_000;
const HOURLY = { algorithm: "gcra", limit: 10, windowMs: HOUR_MS } as const;
const POLICIES = [
  { name: "hour", ...HOURLY },
  { name: "month", algorithm: "gcra", limit: 20, windowMs: 700 * HOUR_MS },
] as const;

/** Without Redis and without a binding. */
const newEnv = () => ({ INSTANCE: `objects-${crypto.randomUUID()}` });

function appOn(bindings: object) {
  const limiter = rateLimit({
    policies: POLICIES,
    apiKey: () => "a",
    timeoutMs: CHECK_TIMEOUT_MS_MAX,
  });
  const app = new Hono().get("/", limiter, (c) => c.text("served"));
  return async () => await app.request("/", {}, bindings);
}

describe("a limiter without Redis", () => {
  it("verifies a definition in the call that counts, through the object with the policies", async ({
    expect,
  }) => {
    const bindings = newEnv();
    const rule = { ...HOURLY, algorithm: "token-bucket" } as const;
    await patterns(bindings).rateLimit("api", rule).check("ann");
    const calls: string[] = [];
    const getByName = (name: string) => {
      const stub: LimitCounterStub =
        createObjectLookup(bindings)(objectBinding<LimitCounterStub>("LIMIT_COUNTER"))?.(name) ??
        expect.unreachable();
      const recording: LimitCounterStub = {
        perform(step, call) {
          calls.push(step);
          return stub.perform(step, call);
        },
        performIfExpected(guessed) {
          calls.push(`guessed ${guessed.step}`);
          return stub.performIfExpected(guessed);
        },
      };
      return recording;
    };
    // A new `env` is a new isolate, and a new revision is a definition that it has not stored yet.
    const cold = patterns({ ...bindings, LIMIT_COUNTER: { getByName } });
    const result = await cold.rateLimit("api", { ...rule, revision: 2 }).check("ann");
    expect(result).toMatchObject({ allowed: true, remaining: 8 });
    expect(calls.sort()).toEqual(["guessed tokenBucket", "readPolicies", "writePolicy"]);
  });

  it("rejects the policy write of a 0.17.0 Worker, in which revision 0 meant an operator's change", async ({
    expect,
  }) => {
    await runInDurableObject(env.LIMIT_COUNTER.getByName(crypto.randomUUID()), async (counter) => {
      const call = {
        name: "api",
        operation: "old-worker",
        expiresAtMs: Date.now() + HOUR_MS,
        answerUntilMs: Date.now() + HOUR_MS,
        definition: `1 gcra 10 ${HOUR_MS} 10 closed`,
        continuity: "gcra",
        timeZone: "",
        definitionRevision: 0,
        policiesMax: 1_000,
      };
      await expect(counter.perform("putPolicy" as "writePolicy", call)).rejects.toThrow(TypeError);
      expect(await counter.perform("readPolicies", { name: "" })).toEqual([]);
    });
  });

  it("allows exactly the limit, although its objects are killed in between", async ({ expect }) => {
    const get = appOn(newEnv());
    const statuses: number[] = [];
    for (let round = 0; round < 4; round += 1) {
      const replies = await Promise.all(Array.from({ length: 4 }, get));
      statuses.push(...replies.map(({ status }) => status).sort());
      await abortAllDurableObjects();
    }
    expect(statuses).toEqual([...Array(10).fill(200), ...Array(6).fill(429)]);
  });

  it("serves kv.rateLimit, and retains policies and stored results when it is killed", async ({
    expect,
  }) => {
    const kv = patterns(newEnv());
    await kv.rateLimit("api", { ...HOURLY, onError: "closed" }).check("ann", { cost: 8 });
    const api = kv.rateLimit("api");
    for (let copy = 0; copy < 2; copy += 1) {
      await abortAllDurableObjects();
      await api.settle("ann", -3, { idempotencyKey: "job-1" });
    }
    expect(await api.usage("ann")).toMatchObject({ remaining: 5 });
    await api.reset("ann");
    expect(await api.check("ann")).toMatchObject({ allowed: true, remaining: 9 });
  });

  it("writes one row for a check against two policies, and wakes twice to delete it", async ({
    expect,
  }) => {
    const bindings = newEnv();
    const get = appOn(bindings);
    await get();
    const name = `${bindings.INSTANCE}/app/${hash32("key:a") % 32}`;
    const object = env.LIMIT_COUNTER.getByName(name);
    const peek = () =>
      runInDurableObject(object, async (_, { storage }) => {
        const query = "SELECT total_changes() AS written, COUNT(*) AS rows FROM counts";
        const { written, rows } = storage.sql.exec<Record<string, number>>(query).one();
        const alarmMs = await storage.getAlarm();
        return { written, rows, inHours: alarmMs && Math.round((alarmMs - Date.now()) / HOUR_MS) };
      });
    const { written = 0 } = await peek();
    await get();
    expect(await peek()).toEqual({ written: written + 1, rows: 1, inHours: 1 });
    await runDurableObjectAlarm(object);
    expect(await peek()).toMatchObject({ rows: 1, inHours: 70 });
    await get();
    expect(await peek()).toMatchObject({ inHours: 1 });
    await runInDurableObject(object, (_, { storage }) => {
      storage.sql.exec("UPDATE counts SET until_ms = 1");
      storage.sql.exec(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) INSERT INTO counts SELECT i, '[]', 1 FROM n",
        SWEEP_ROWS_MAX,
      );
    });
    await runDurableObjectAlarm(object);
    await expect.poll(peek, { timeout: 30_000 }).toMatchObject({ rows: 0, inHours: null });
  });

  it("sets no alarm for a count that lasts for centuries", async ({ expect }) => {
    const bindings = newEnv();
    const credits = { ...HOURLY, limit: 1, burst: 1_000_000, windowMs: 24 * HOUR_MS };
    await patterns(bindings)
      .rateLimit("credits", { ...credits, onError: "closed" })
      .check("ann", { cost: 100_000 });
    const object = env.LIMIT_COUNTER.getByName(`${bindings.INSTANCE}/main/${hash32("ann") % 32}`);
    expect(await runDurableObjectAlarm(object)).toBe(true);
    expect(await runDurableObjectAlarm(object)).toBe(false);
  });
});

describe("the store of a deployment", () => {
  const { UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token } = env as unknown as Record<
    string,
    string
  >;
  const redis = { UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token };

  it.for([
    [{}, "durable-object"],
    [{ ...redis, RATE_LIMIT_STORE: "redis" }, "redis"],
    [{ ...redis, RATE_LIMIT_STORE: "durable-objects" }, "durable-object"],
  ] as const)("is chosen by its settings (%#)", async ([settings, dependency], { expect }) => {
    const bindings = { ...newEnv(), ...settings };
    expect(createLimiter({ env: bindings }).access().store.dependency).toBe(dependency);
    const before = await listDurableObjectIds(env.LIMIT_COUNTER);
    await patterns(bindings)
      .rateLimit("api", { ...HOURLY, onError: "closed" })
      .check("ann");
    const created = (await listDurableObjectIds(env.LIMIT_COUNTER)).length - before.length;
    // The policies, one of the counters, and the registry of tenants.
    expect(created).toBe(dependency === "redis" ? 0 : 3);
  });

  it.for([
    [
      { UPSTASH_REDIS_REST_URL: url, RATE_LIMIT_STORE: "redis" },
      "UPSTASH_REDIS_REST_TOKEN is not set",
    ],
    [{ UPSTASH_REDIS_REST_TOKEN: token }, "set RATE_LIMIT_STORE"],
    [{ REDIS_NODES: "[]" }, "set RATE_LIMIT_STORE"],
    [{ RATE_LIMIT_STORE: "redis" }, "UPSTASH_REDIS_REST_URL is not set"],
    [{ ...redis, RATE_LIMIT_STORE: "objects" }, "it must be redis or durable-objects"],
    [{ INSTANCE: "a b" }, "INSTANCE is malformed"],
  ] as const)(
    "is missing if its settings are incomplete (%#)",
    async ([settings, reported], { expect }) => {
      spyOnLog("error");
      expect(() => createLimiter({ env: settings })).toThrow(reported);
      await expect(patterns(settings).rateLimit("api").check("ann")).rejects.toThrow(reported);
    },
  );
});
