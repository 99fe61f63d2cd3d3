/**
 * @module
 * A Redis that is slow, drops a connection or is gone for a moment must not fail a call that still has time.
 */
import { beforeAll, describe, expect, inject, it, vi } from "vitest";
import { directRedis } from "../../../../local/testing/stores/direct-stores.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import type { Kv } from "../../index.ts";
import { prepareCluster } from "./cluster.ts";
import { POLICY, Site, type State } from "./site.ts";

/** Runs one call of a scenario, and returns its result. */
type Step = <Result>(call: () => PromiseLike<Result>) => Promise<Result>;
type Scenario = (site: Site, step: Step, name: string) => Promise<void>;

let cluster: Awaited<ReturnType<typeof prepareCluster>>;

beforeAll(async () => {
  const redis = directRedis(inject("redis").port);
  cluster = await prepareCluster(redis);
  return () => redis.close();
});

const setRedis = (site: Site, state: State) =>
  Object.assign(site.states, { redis: state, node: state, shard: state, replica: state });

const keyValue =
  (pattern: "items" | "ring" | "quorum" | "shards"): Scenario =>
  async ({ kv }, step, key) => {
    const keys = kv[pattern].typed<number>();
    await step(() => keys.set(key, 1, { ifAbsent: true }));
    expect(await step(() => keys.update(key, (count) => (count ?? 0) + 1))).toBe(2);
    expect(await step(() => keys.get(key))).toBe(2);
    expect(await step(() => keys.getMany([key, "missing"]))).toEqual([2, null]);
    expect(await step(() => keys.list({ prefix: key }))).toMatchObject({ items: [{ key }] });
    await step(() => keys.delete(key));
  };

const SCENARIOS: Record<string, Scenario> = {
  items: keyValue("items"),
  ring: keyValue("ring"),
  quorum: keyValue("quorum"),
  shards: keyValue("shards"),
  async cache({ kv }, step, id) {
    expect(await step(() => kv.cached(id, () => 1))).toBe(1);
    expect(await step(() => kv.cached(id, () => 2))).toBe(1);
    await step(() => kv.forget(id));
  },
  async leaderboard({ kv }, step, name) {
    const board = kv.leaderboard(name, { mode: "increment" });
    await step(() => board.submit("ann", 2));
    expect(await step(() => board.submit("ann", 3))).toMatchObject({ score: 5 });
    expect(await step(() => board.top())).toMatchObject({ total: 1 });
    expect(await step(() => board.rank("ann"))).toMatchObject({ rank: 1 });
    await step(() => board.remove("ann"));
  },
  async limiter({ kv }, step, name) {
    const limiter = kv.limiter({ ...POLICY, name, windowMs: 86_400_000 });
    await step(() => limiter.settle("ann", 10));
    expect(await step(() => limiter.usage("ann"))).toMatchObject({ remaining: 990 });
    await step(() => limiter.reset("ann"));
    // A check is not retried, but fails open.
    expect(await step(() => limiter.check("ann"))).toMatchObject({ allowed: true });
  },
  async sessions(site, step, userId) {
    const { kv } = site;
    await step(() => kv.request("POST /session-store/sessions", { body: { userId } }));
    expect(await step(() => kv.sessions(userId).list())).toHaveLength(1);
    expect(await step(() => kv.sessions(userId).endAll())).toEqual({ ended: 1 });
  },
  async queue({ kv }, step, topic) {
    const route = "/line-streams/topics/{topic}/groups/{group}";
    const path = { topic, group: "g" };
    await step(() => kv.topic(topic).send(1));
    await step(() => kv.request(`PUT ${route}`, { path, body: {} }));
    await step(() => kv.topic(topic).send(2));
    const body = { consumer: "ann", max: 9, waitMs: 0 };
    const { data } = await step(() => kv.request(`POST ${route}/poll`, { path, body }));
    expect(data?.messages).toMatchObject([{ payload: 1 }, { payload: 2 }]);
    const receipts = data?.messages.map(({ receipt }) => receipt) ?? [];
    await step(() => kv.request(`POST ${route}/ack`, { path, body: { receipts } }));
    expect(await step(() => kv.topic(topic).stats())).toMatchObject({ groups: [{ pending: 0 }] });
  },
  async lock({ kv }, step, name) {
    const path = { space: "main", name };
    await step(() => kv.request("DELETE /distributed-lock/{space}/locks/{name}", { path }));
    await step(() => kv.request("GET /distributed-lock/{space}/locks/{name}", { path }));
    await step(() => kv.lock([name, "other"], () => {}, { waitMs: 0 }));
    const job = () => kv.lock(name, ({ signal }) => sleep(14_000).then(() => signal.aborted));
    expect(await step(job)).toBe(false);
  },
};

const HICCUPS: Record<string, (site: Site) => unknown> = {
  "responses of 700 ms": (site) => setRedis(site, { delayMs: 700 }),
  "one dropped connection": (site) => site.dropNextResponse(),
};

/** Returns a `Step` that starts the hiccup before each call, and requires the call to succeed. */
function stepsOn(site: Site, hiccup?: (site: Site) => unknown): Step {
  return async (call) => {
    hiccup?.(site);
    const result = Promise.resolve(call());
    expect((await site.measure(() => result)).error, `${call}`).toBeUndefined();
    expect(Object(await result).error, `${call}`).toBeUndefined();
    return await result;
  };
}

describe.for(Object.entries(HICCUPS))("with %s,", ([, hiccup]) => {
  it.for(Object.entries(SCENARIOS))("the main calls succeed: %s", async ([, scenario]) => {
    const site = patientSite();
    await scenario(site, stepsOn(site), crypto.randomUUID());
    await scenario(site, stepsOn(site, hiccup), crypto.randomUUID());
  });

  it.for([3_000, 10_000])("a running job keeps its lease of %i ms", async (ttlMs) => {
    const site = patientSite();
    const job = async ({ signal }: { signal: AbortSignal }) => {
      hiccup(site);
      await sleep(3 * ttlMs);
      signal.throwIfAborted();
    };
    await stepsOn(site)(() => site.kv.lock("report", job, { ttlMs }));
  });
});

/** The site's clock gets a head start, because Redis's clock runs on while the machine stalls. */
function patientSite(): Site {
  const site = new Site("library", {}, cluster.bindings);
  vi.setSystemTime(Date.now() + 10_000);
  return site;
}

describe.for(["hanging", "dead"] as const)("after Redis was %s for 2.6 s,", (state) => {
  it.for<readonly [string, (kv: Kv, key: string) => Promise<unknown>]>([
    ["sends", (kv) => kv.topic("mail").send(1)],
    [
      "sends with a signal",
      (kv) => kv.topic("mail").send(1, { signal: new AbortController().signal }),
    ],
    ["reads", (kv, key) => kv.shards.get(key)],
  ])("60 parallel %s still share their requests", async ([, call]) => {
    const site = patientSite();
    vi.mocked(Math.random).mockImplementation(seededRandom(1));
    const callAll = () => Promise.all(Array.from({ length: 60 }, (_, n) => call(site.kv, `${n}`)));
    await stepsOn(site)(callAll);
    setRedis(site, state);
    // Only the requests to a disturbed database are counted.
    setTimeout(() => setRedis(site, { delayMs: 1 }), 2_600);
    const { result, requests } = await site.measure(callAll);
    expect(result).toBe("ok");
    expect(requests).toBeLessThanOrEqual(20);
  });
});
