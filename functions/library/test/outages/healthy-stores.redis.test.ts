/**
 * @module
 * Calls that healthy stores must serve, behind Cloudflare's limit of six connections per request.
 */
import { beforeAll, describe, expect, inject, it } from "vitest";
import { directRedis } from "../../../../local/testing/stores/direct-stores.ts";
import type { Kv } from "../../index.ts";
import { prepareCluster } from "./cluster.ts";
import { Site } from "./site.ts";

type Call = (kv: Kv, key: string) => Promise<unknown>;

let cluster: Awaited<ReturnType<typeof prepareCluster>>;

beforeAll(async () => {
  const redis = directRedis(inject("redis").port);
  cluster = await prepareCluster(redis);
  return () => redis.close();
});

const newKey = () => crypto.randomUUID();
const board = (kv: Kv) => kv.leaderboard("a", { mode: "best" });
const valuesOf = (pattern: "items" | "ring" | "quorum"): readonly [Call, Call] => [
  (kv, key) => kv[pattern].set(key, 1),
  (kv, key) => kv[pattern].get(key),
];

/** A write and a read for each kind of store. */
const CALLS = {
  Redis: [(kv, key) => board(kv).submit(key, 1), (kv) => board(kv).top()],
  Postgres: valuesOf("items"),
  ring: valuesOf("ring"),
  quorum: valuesOf("quorum"),
  shards: [
    (kv, key) => kv.shards.set(key, 1),
    (kv, key) => kv.shards.get(key, { read: "replica" }),
  ],
  "kv.store": [(kv, key) => kv.store("a").set(key, 1), (kv, key) => kv.store("a").get(key)],
  lock: [
    (kv, key) => kv.lock(key, () => {}, { waitMs: 0 }),
    (kv) =>
      kv
        .request("GET /distributed-lock/{space}/locks", { path: { space: "main" } })
        .then(({ error }) => expect(error).toBeUndefined()),
  ],
} satisfies Record<string, readonly [Call, Call]>;

async function warmSite(calls: readonly Call[]): Promise<Site> {
  const site = new Site("library", {}, cluster.bindings);
  for (const call of [...calls, ...calls])
    expect(await site.measure(() => call(site.kv, newKey()))).toMatchObject({ result: "ok" });
  return site;
}

it.for(Object.entries(CALLS))(
  "serves a job whose calls queue behind its own slow fetches: %s",
  async ([, calls]) => {
    const site = await warmSite(calls);
    const waitsMs: number[] = [];
    const importFeed = async (_: unknown, feed: number) => {
      await site.fetchElsewhere(1_000);
      const startMs = Date.now();
      await calls[feed % 2]?.(site.kv, newKey());
      waitsMs.push(Date.now() - startMs);
    };
    const job = () => site.inRequest(() => Promise.all(Array.from({ length: 48 }, importFeed)));
    expect(await site.measure(job)).toMatchObject({ result: "ok" });
    expect(Math.max(...waitsMs)).toBeGreaterThanOrEqual(7_000);
  },
);

it.for(Object.entries(CALLS))(
  "serves others while one request has no free connection: %s",
  async ([, calls]) => {
    const site = await warmSite(calls);
    const blocked = () => {
      for (let n = 0; n < 6; n += 1) void site.fetchElsewhere(60_000);
      return calls[1](site.kv, newKey());
    };
    expect((await site.measure(() => site.inRequest(blocked))).error).toBeDefined();
    const others = () => calls[1](site.kv, newKey()).then(() => calls[0](site.kv, newKey()));
    expect(await site.measure(others)).toMatchObject({ result: "ok" });
  },
);

describe.for([
  ["ring", "node-c", "node-b"],
  ["quorum", "node-c", "node-b"],
  ["shards", "replica", "shard"],
] as const)("%s, while %s hangs,", ([pattern, hanging, other]) => {
  async function setUp() {
    const site = await warmSite(CALLS[pattern]);
    let key = newKey();
    while (cluster.leaderOf(key) !== "a") key = newKey();
    const [write, read] = CALLS[pattern];
    const use = () => write(site.kv, key).then(() => read(site.kv, key));
    site.states[hanging] = "hanging";
    await site.keepCalling(use, 2_000);
    return { site, use, read: () => read(site.kv, key) };
  }

  it("does not wait for it, and uses it again once it is back", async () => {
    const { site, use } = await setUp();
    const useOften = () =>
      site.inRequest(async () => {
        for (let n = 0; n < 8; n += 1) await use();
      });
    const { result, ms, requests } = await site.measure(useOften);
    expect(result).toBe("ok");
    expect(ms).toBeLessThan(100);
    expect(requests).toBeLessThanOrEqual(1);
    site.states[hanging] = { delayMs: 0 };
    await site.keepCalling(use, 1_250);
    expect((await site.measure(useOften)).requests).toBeGreaterThanOrEqual(8);
  });

  it("calls it as soon as it cannot do without it", async () => {
    const { site, use, read } = await setUp();
    Object.assign(site.states, { [hanging]: "up", [other]: "dead" });
    const { result, ms } = await site.measure(pattern === "shards" ? read : use);
    expect(result).toBe("ok");
    expect(ms).toBeLessThan(pattern === "shards" ? 2_500 : 100);
  });
});

it.for(["ring", "quorum"] as const)(
  "%s serves the first reads after two of three dead nodes are back",
  async (pattern) => {
    const site = await warmSite(CALLS[pattern]);
    const get = () => site.kv[pattern].get("a");
    for (const read of [get, async () => await site.kv[pattern].list({ prefix: "none" })]) {
      site.states.node = "dead";
      await site.measure(get);
      expect((await site.measure(get)).error).toHaveProperty("problem.storeDown", true);
      Object.assign(site.states, { node: "up", "node-a": "dead" });
      expect(await site.measure(read)).toMatchObject({ result: "ok" });
    }
  },
);
