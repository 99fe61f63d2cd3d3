/**
 * @module
 * Counts of 0.16.0, which had several names for a policy's counter. `0.16.0.json` is what its middleware wrote to both stores:
 * under each policy, Ann has used 3 of 3 and Bob 2. The clock was set to the year 2100, so that this usage still counts.
 */
import { readFileSync } from "node:fs";
import { Hono } from "hono";
import { describe, it, vi } from "vitest";
import { countCommands, countRoundTrips } from "../../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { patternsOf } from "../../../library/patterns-of.ts";
import { CHECK_TIMEOUT_MS_MAX } from "../../check.ts";
import { rateLimit, rateLimiting } from "../../index.ts";
import type { InlinePolicies } from "../../inline/inline-policies.ts";
import { TestObjects } from "../stores/both-stores.ts";

const { redis, direct } = useTestStores("redis");
const RECORDED = readFileSync(new URL("0.16.0.json", import.meta.url), "utf8");

interface Recording {
  readonly redis: Record<string, string>;
  readonly objects: { object: string; name: string; entries: string; until_ms: number }[];
}

type Policy = InlinePolicies[number];

const QUOTA = { algorithm: "quota", limit: 3, period: "month" } as const;
const POLICIES: readonly Policy[] = [
  ...["list", "function", "second-list", "late-list", "both"].map((name) => ({ ...QUOTA, name })),
  { name: "rate", algorithm: "gcra", limit: 3, windowMs: 86_400_000 },
];
const DOORS = ["list", "late list", "function", "kv.limiter"] as const;

/** A new deployment with the recorded data. */
async function upgraded(store: string) {
  const INSTANCE = `test-${crypto.randomUUID()}`;
  const recording: Recording = JSON.parse(RECORDED.replaceAll("upgrade", INSTANCE));
  const objects = new TestObjects();
  await direct.mset(recording.redis);
  for (const { object, name, entries, until_ms } of recording.objects)
    objects.sqlOf(object).exec("INSERT INTO counts VALUES (?, ?, ?)", name, entries, until_ms);
  const bindings =
    store === "redis"
      ? { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token }
      : objects.bindings();
  const env = { INSTANCE, MULTI_TENANT: "true", ...bindings };
  const kv = patternsOf(rateLimiting)(env, { tenant: "test" });
  const open = (door: (typeof DOORS)[number], policy: Policy) => {
    if (door === "kv.limiter")
      return async (user: string) => (await kv.limiter(policy).check(user)).allowed;
    // On Cloudflare, a running clock means that a request has begun.
    if (door === "late list") vi.stubGlobal("WebSocketPair", {});
    const limiter = rateLimit({
      policies: door === "function" ? () => [policy] : [policy],
      user: (c) => c.req.query("user"),
      tenant: () => "test",
      timeoutMs: CHECK_TIMEOUT_MS_MAX,
    });
    vi.unstubAllGlobals();
    const app = new Hono().get("/", limiter, (c) => c.text("served"));
    return async (user: string) => (await app.request(`/?user=${user}`, {}, env)).ok;
  };
  return { INSTANCE, kv, open, objects };
}

describe.for(["redis", "durable-objects"])("the counts of 0.16.0 in %s", (store) => {
  it.for(DOORS)("are continued by a %s, under each of their names", async (door, { expect }) => {
    const { open } = await upgraded(store);
    for (const policy of POLICIES) {
      const use = open(door, policy);
      const results = [await use("ann"), await use("bob"), await use("bob")];
      expect(results, policy.name).toEqual([false, true, false]);
    }
  });

  it.for(["Europe/London", "Asia/Dhaka"])(
    "survive the correction of BST to %s",
    async (timeZone, { expect }) => {
      const use = (await upgraded(store)).open("late list", {
        ...QUOTA,
        name: "abbreviated",
        timeZone,
      });
      expect([await use("ann"), await use("bob"), await use("bob")]).toEqual([false, true, false]);
    },
  );

  it("are read, listed, refunded and reset", async ({ expect }) => {
    const { kv } = await upgraded(store);
    for (const policy of POLICIES) {
      const limiter = kv.limiter(policy);
      const limited = [];
      for await (const { key } of limiter.limited()) limited.push(key);
      expect(new Set(limited), policy.name).toEqual(new Set(["ann"]));
      const { reservation = "" } = await limiter.reserve("bob", 1);
      expect(await limiter.usage("bob")).toMatchObject({ remaining: 0 });
      expect(await limiter.settle("bob", 0, { reservation })).toMatchObject({ remaining: 1 });
      expect(await limiter.settle("bob", -1)).toMatchObject({ remaining: 2 });
      expect(await limiter.usage("bob")).toMatchObject({ remaining: 2 });
      await limiter.reset("ann");
      expect(await limiter.usage("ann")).toMatchObject({ remaining: 3 });
    }
  });

  it("take the limit in the code, whatever their revision and period", async ({ expect }) => {
    const { open } = await upgraded(store);
    const raised = open("list", { ...QUOTA, name: "list", limit: 4 });
    const daily = open("function", { ...QUOTA, name: "list", period: "day" });
    expect([await daily("ann"), await raised("ann"), await raised("ann")]).toEqual([
      true,
      true,
      false,
    ]);
  });

  it("are not overwritten by a list with another period", async ({ expect }) => {
    const { open } = await upgraded(store);
    const monthly = open("list", { ...QUOTA, name: "list" });
    await Promise.resolve();
    const daily = open("list", { ...QUOTA, name: "list", period: "day", limit: 1 });
    const results = [await daily("bob"), await monthly("bob")];
    results.push(await daily("bob"), await monthly("bob"));
    expect(results).toEqual([true, true, false, false]);
  });

  it("stay where 0.16.0 looks for them after a rollback, and so do new ones", async ({
    expect,
  }) => {
    const { INSTANCE, open, objects } = await upgraded(store);
    const names = async (user: string) => {
      const page = store === "redis" ? await direct.keys(`${INSTANCE}:*`) : objects.entryNames();
      const own = page.filter((name) => name.endsWith(user));
      return own.map((name) => name.slice(0, -user.length)).sort();
    };
    const before = await names("bob");
    for (const policy of POLICIES) await open("kv.limiter", policy)("bob");
    expect(await names("bob")).toEqual(before);
    for (const door of ["list", "function"] as const)
      await open(door, { ...QUOTA, name: door })("cy");
    expect(await names("cy")).toEqual(before.filter((name) => /quota:(list|function)/.test(name)));
  });
});

it("take no further round trip or Redis command, even on a caller's first check", async ({
  expect,
}) => {
  const { open } = await upgraded("redis");
  await open("list", { ...QUOTA, name: "script" })("ann");
  for (const policy of POLICIES) {
    for (const user of ["bob", "new"]) {
      let commands = 0;
      const trips = await countRoundTrips(redis, async () => {
        commands = await countCommands(direct, () => open("list", policy)(user));
      });
      expect({ trips, commands }).toEqual({ trips: 1, commands: 4 });
    }
  }
});
