/**
 * @module
 * What a caller gets while a store is down, how long it waits, and how many requests it makes.
 */
import { readFileSync } from "node:fs";
import { describe, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import * as waitUntil from "../../../runtime/wait-until.ts";
import type { Kv } from "../../index.ts";
import { POLICY, Site, type State, type Store } from "./site.ts";

type Call = (site: Site) => Promise<unknown>;

const TRANSPORTS = ["library", "HTTP client"] as const;
const REQUESTS_MAX = 20;
/** The timeout of a read in a known hang, if the store has never responded. */
const READ_MS_MAX = 1_200;

const send: Call = ({ kv }) => kv.topic("views").send(1);
const visit: Call = (site) => site.visit("/session");
const setItem: Call = ({ kv }) => kv.items.set("a", 1);
const top: Call = ({ kv }) => kv.leaderboard("a", { mode: "best" }).top();
const tryLock: Call = ({ kv }) => kv.lock("a", () => {}, { waitMs: 0 });
const load: Call = ({ kv }) => kv.cached("a", () => 1);
const checkOrFail: Call = ({ kv }) => {
  const { name, ...policy } = POLICY;
  return kv.rateLimit(name, { ...policy, onError: "closed" }).check("ann");
};

const valueCalls = (
  of: (kv: Kv) => Pick<Kv["items"], "get" | "set">,
): readonly [Call[], Call[]] => [[({ kv }) => of(kv).get("a")], [({ kv }) => of(kv).set("a", 1)]];

/** The calls behind each row of the table in `docs/guides/errors.md`. */
const ROWS: readonly (readonly [label: string, store: Store, reads: Call[], writes: Call[]])[] = [
  ["`rateLimit()` that fails open", "redis", [(site) => site.visit("/limited")], []],
  ["`session()`", "redis", [visit], []],
  ["`kv.cached`", "redis", [load], []],
  ["`kv.items.get` without Redis", "redis", [({ kv }) => kv.items.get("a")], []],
  ["Other reads from Redis", "redis", [({ kv }) => kv.leaderboard("a").top()], []],
  ["Writes to Redis", "redis", [], [send, ({ kv }) => kv.forget("a")]],
  ["`kv.items` without Postgres", "postgres", ...valueCalls((kv) => kv.items)],
  ["`kv.shards` without the primary", "shard", ...valueCalls((kv) => kv.shards)],
  [
    "`kv.ring` without its nodes",
    "node",
    [({ kv }) => kv.ring.get("a"), async ({ kv }) => await kv.ring.list()],
    [({ kv }) => kv.ring.set("a", 1)],
  ],
  ["`kv.quorum` without its nodes", "node", ...valueCalls((kv) => kv.quorum)],
  ["`kv.store` without its Durable Object", "object", ...valueCalls((kv) => kv.store("a"))],
];

const PAGE = readFileSync(new URL("../../../../docs/guides/errors.md", import.meta.url), "utf8");

/** Repeats the call until the isolate has seen ten seconds of failures, of which `seenMs` have passed. */
async function learnOfOutage(site: Site, call: Call, seenMs = 0): Promise<void> {
  for (const endMs = Date.now() + 10_000 - seenMs; ;) {
    await site.measure(() => sleep(2_000));
    if (Date.now() >= endMs) return;
    await site.measure(() => call(site));
  }
}

describe.each(TRANSPORTS)("the %s", (transport) => {
  async function brokenSite(store: Store, state: State, options = {}): Promise<Site> {
    const site = new Site(transport, options);
    await site.signIn();
    site.states[store] = state;
    return site;
  }

  /** Measures a call during which Redis returns. */
  function rideOut(site: Site, call: Call, backInMs: number) {
    setTimeout(() => Object.assign(site.states, { redis: "up" }), backInMs);
    return site.measure(() => call(site));
  }

  it.for(ROWS)("behaves as documented: %s", async ([label, store, reads, writes]) => {
    const row = PAGE.split("\n").find((line) => line.startsWith(`| ${label} |`)) ?? "";
    const [, gets = ""] = row.split(" | ");
    const cells: string[] = [];
    for (const state of ["dead", "hanging"] as const) {
      let [ms, requests] = [0, 0];
      for (const call of [...reads, ...writes]) {
        const site = await brokenSite(store, state);
        const cold = await site.measure(() => call(site));
        [ms, requests] = [Math.max(ms, cold.ms), Math.max(requests, cold.requests)];
        await learnOfOutage(site, call, cold.ms);
        const known = await site.measure(() => call(site));
        if (state === "hanging" && writes.includes(call)) {
          expect.soft(known.ms).toBeGreaterThan(8_500);
          expect.soft(known.error).not.toHaveProperty("problem.storeDown");
          for (const { result } of [cold, known]) expect.soft(`${gets} deadline`).toContain(result);
          continue;
        }
        expect.soft(known.ms).toBeLessThanOrEqual(state === "dead" ? 0 : READ_MS_MAX);
        expect.soft(known.requests).toBe(1);
        if (gets.startsWith("`"))
          expect.soft(known.error).toHaveProperty("problem.storeDown", true);
        if (known.result === "ok") expect.soft(gets).toMatch(/^The /);
        else expect.soft(gets).toContain(known.result);
        expect.soft([known.result, ...(known.error ? ["deadline"] : [])]).toContain(cold.result);
      }
      expect.soft(requests).toBeLessThanOrEqual(REQUESTS_MAX);
      cells.push(`${Math.round(ms / 100) / 10} s (${requests})`);
    }
    expect(`| ${label} | ${gets} | ${cells.join(" | ")} |`).toBe(row);
  });

  it("fails a write in a known outage as soon as its own probe is dropped", async () => {
    const site = await brokenSite("redis", "dead");
    await site.measure(() => send(site));
    const error = { retryable: true, outcome: "not_applied", problem: { storeDown: true } };
    for (let n = 0; n < 2; n += 1)
      expect(await site.measure(() => send(site))).toMatchObject({ ms: 0, requests: 1, error });
  });

  it("tells a read from a write in a known hang, although they share a request", async () => {
    const site = await brokenSite("redis", "up");
    await site.measure(() => Promise.all([top(site), send(site)]));
    site.states.redis = "hanging";
    await learnOfOutage(site, send);
    const sent = send(site);
    expect(await site.measure(() => top(site))).toMatchObject({ ms: 1_000 });
    expect(await rideOut(site, () => sent, 4_000)).toMatchObject({ result: "ok" });
  });

  it.for(["redis", "object"] as const)(
    "bounds the calls of a lock that does not wait, given a dead %s",
    async (store) => {
      const site = await brokenSite(store, "dead");
      expect((await site.measure(() => tryLock(site))).ms).toBeLessThanOrEqual(10_000);
      expect(site.lockCalls).toBeLessThanOrEqual(REQUESTS_MAX);
      site.lockCalls = 0;
      const { ms, error } = await site.measure(() => tryLock(site));
      expect(error).toHaveProperty("problem.storeDown", true);
      expect([ms <= 100, site.lockCalls]).toEqual([true, 1]);
      site.states[store] = "up";
      expect(await site.measure(() => tryLock(site))).toMatchObject({ result: "ok" });
    },
  );

  it("lets a waiter for a lock ride out a known outage", async () => {
    const site = await brokenSite("redis", "dead");
    await learnOfOutage(site, tryLock);
    const wait: Call = ({ kv }) => kv.lock("a", () => {}, { waitMs: 5_000 });
    expect(await rideOut(site, wait, 3_000)).toMatchObject({ result: "ok" });
  });

  it("fails open at once in a known outage, although the policy is not stored yet", async () => {
    const site = await brokenSite("redis", "dead");
    await learnOfOutage(site, send);
    const { name, ...policy } = POLICY;
    const check = () => site.kv.rateLimit(name, policy).check("ann");
    expect(await site.measure(check)).toMatchObject({ result: "ok", ms: 0 });
  });

  it.for([
    ["redis", "LOADING Redis is loading the dataset in memory", send, true],
    ["redis", "BUSY Redis is busy running a script", send, true],
    ["redis", "READONLY You can't write against a read only replica", send, false],
    ["postgres", "57P03", setItem, true],
  ] as const)(
    "limits its requests when %s responds with %s",
    async ([store, error, call, isDown]) => {
      const site = await brokenSite(store, { error });
      const { result, requests } = await site.measure(() => call(site));
      expect(result).toBe(`${store}_unavailable`);
      expect(requests).toBeLessThanOrEqual(REQUESTS_MAX);
      await site.measure(() => sleep(1_000));
      // Parallel calls share a pipeline, which reports errors differently.
      const { ms } = await site.measure(() => Promise.all([call(site), call(site)]));
      expect(ms === 0).toBe(isDown);
    },
  );

  it("keeps retrying a call that began before the outage was known", async () => {
    const site = await brokenSite("redis", "dead");
    await site.keepCalling(() => visit(site), 4_500);
    expect(await rideOut(site, send, 7_500)).toMatchObject({ result: "ok" });
  });

  it.for([
    [
      "the call's deadline",
      {},
      ({ kv }: Site) => kv.topic("views").send(1, { deadlineMs: 20_000 }),
    ],
    ["the client's deadline", { deadlineMs: 20_000 }, send],
  ] as const)("waits out a known outage until %s", async ([, options, call]) => {
    const site = await brokenSite("redis", "dead", options);
    await learnOfOutage(site, visit);
    expect(await rideOut(site, call, 15_000)).toMatchObject({ result: "ok", ms: 16_000 });
  });

  it("serves all of the first calls after Redis has returned unnoticed", async () => {
    const site = await brokenSite("redis", "dead");
    await learnOfOutage(site, send);
    site.states.redis = { delayMs: 100 };
    const overlapping = () => Promise.all([send(site), sleep(10).then(() => visit(site))]);
    expect(await site.measure(overlapping)).toMatchObject({ result: "ok" });
  });

  it("gives a sleeping Postgres time to wake after an outage", async () => {
    const site = await brokenSite("postgres", "dead");
    await learnOfOutage(site, setItem);
    site.states.postgres = { delayMs: 1_000 };
    expect(await site.measure(() => setItem(site))).toMatchObject({ result: "ok" });
  });

  it("keeps a cache load alive from its first request until the value is stored", async () => {
    const site = await brokenSite("redis", { delayMs: 100 });
    const kept: Promise<unknown>[] = [];
    const keep = (work: Promise<unknown>) => void kept.push(work);
    const { getBuiltinModule } = process;
    vi.spyOn(waitUntil, "keepAlive").mockImplementation(keep);
    vi.spyOn(process, "getBuiltinModule").mockImplementation((name) =>
      name === "cloudflare:workers" ? { waitUntil: keep } : getBuiltinModule(name),
    );
    void site.kv.cached("a", () => sleep(300).then(() => "loaded"));
    await site.measure(() => sleep(1).then(() => Promise.all(kept)));
    const peek = () =>
      site.kv.request("GET /cache-aside/loaded/{id}", {
        path: { id: "a" },
        query: { peek: "true" },
      });
    site.states.redis = "up";
    expect(await peek()).toMatchObject({ data: { value: "loaded" } });
  });

  it("gives back a cache lease that was granted after an abort", async () => {
    const site = await brokenSite("redis", { delayMs: 100 });
    const leave = new AbortController();
    setTimeout(() => leave.abort("left"), 50);
    const aborted = () => site.kv.cached("a", () => 1, { signal: leave.signal });
    expect(await site.measure(aborted)).toMatchObject({ result: "left", ms: 50 });
    await site.measure(() => sleep(500));
    site.states.redis = "up";
    expect(await site.measure(() => load(site))).toMatchObject({ result: "ok", ms: 0 });
  });
});

describe("a quiet isolate", () => {
  const path = { space: "main", name: "a" };

  it.for<readonly [string, Store, Call]>([
    ["ring.get", "node", ({ kv }) => kv.ring.get("a")],
    ["ring.getMany", "node", ({ kv }) => kv.ring.getMany([..."abcdefghijklmnopqrst"])],
    [
      "a lock's state",
      "object",
      ({ kv }) => kv.request("GET /distributed-lock/{space}/locks/{name}", { path }),
    ],
  ])("gives up on a read after one timeout in a known hang: %s", async ([name, store, call]) => {
    // `getMany` falls back to a single read, to find out why its keys failed.
    const msMax = (name === "ring.getMany" ? 2 : 1) * READ_MS_MAX;
    const site = new Site();
    site.states[store] = "hanging";
    expect((await site.measure(() => call(site))).ms).toBeGreaterThan(5_000);
    await learnOfOutage(site, call, 5_000);
    for (const pauseMs of [0, 3_000]) {
      await site.measure(() => sleep(pauseMs));
      expect((await site.measure(() => call(site))).ms).toBeLessThanOrEqual(msMax);
    }
  });

  it("lets a limiter that fails closed wait for a slow store after a hang", async () => {
    const site = new Site();
    await site.measure(() => checkOrFail(site));
    site.states.redis = "hanging";
    await learnOfOutage(site, checkOrFail);
    site.states.redis = { delayMs: 3_300 };
    expect(await site.measure(() => checkOrFail(site))).toMatchObject({ result: "ok" });
  });

  it("learns from a read's late response that a hanging store is only slow", async () => {
    const site = new Site();
    await site.measure(() => top(site));
    site.states.redis = "hanging";
    await site.measure(() => send(site));
    site.states.redis = { delayMs: 3_300 };
    expect(await site.measure(() => top(site))).toMatchObject({ result: "redis_unavailable" });
    await site.measure(() => sleep(2_500));
    site.states.redis = { delayMs: 1_500 };
    expect(await site.measure(() => top(site))).toMatchObject({ result: "ok" });
  });

  it("serves the calls that follow one lost request", async () => {
    const site = new Site();
    site.states.redis = "hanging";
    await site.measure(() => checkOrFail(site));
    site.states.redis = { delayMs: 100 };
    const overlapping = () => Promise.all([send(site), sleep(10).then(() => send(site))]);
    expect(await site.measure(overlapping)).toMatchObject({ result: "ok" });
  });

  it("does not date an outage back to a request that was lost while others were served", async () => {
    const site = new Site();
    site.states.redis = "hanging";
    const lost = checkOrFail(site).catch(() => {});
    await site.measure(() => sleep(8_500));
    site.states.redis = "up";
    await site.measure(() => send(site).then(() => lost));
    site.states.redis = "dead";
    await site.keepCalling(() => load(site), 1_500);
    site.states.redis = "up";
    expect(await site.measure(() => send(site))).toMatchObject({ result: "ok" });
  });
});

describe("a store that returns with slow responses", () => {
  it.for([
    ["dead", 3_000],
    ["dead", 8_000],
    ["hanging", 8_000],
    ["hanging", 9_000],
    ["hanging", 10_000],
  ] as const)(
    "is in use again within two seconds, after it was %s for %i ms",
    async ([state, outageMs]) => {
      const site = new Site();
      await site.signIn();
      await site.keepCalling(() => visit(site), 1_000);
      site.states.redis = state;
      await site.keepCalling(() => visit(site), outageMs);
      site.states.redis = { delayMs: 700 };
      await site.keepCalling(() => visit(site), 2_000);
      expect(await site.measure(() => visit(site))).toMatchObject({ result: "ok" });
    },
  );

  it.for(ROWS.slice(1))(
    "can respond after the timeout, because the request stays alive: %s",
    async ([, store, reads, writes]) => {
      const [call] = [...reads, ...writes];
      const site = new Site();
      const keepAliveFor = vi.spyOn(waitUntil, "keepAliveFor");
      await site.signIn();
      site.states[store] = "hanging";
      call?.(site).catch(() => {});
      await site.measure(() => sleep(2_500));
      expect(keepAliveFor.mock.calls[0]?.[0]).toBeGreaterThan(700);
    },
  );
});

it.for<readonly [string, Store, Call]>([
  ["the load of an item", "postgres", ({ kv }) => kv.items.get("a")],
  ["the load of several items", "postgres", ({ kv }) => kv.items.getMany(["a", "b"])],
  ["a send, which wakes consumers,", "redis", send],
  ["a write that wakes watchers", "shard", ({ kv }) => kv.shards.set("watched:a", 1)],
  ["a quorum write, which holds its key's turn,", "node", ({ kv }) => kv.quorum.set("a", 1)],
])("%s outlives its request", async ([, store, call]) => {
  const site = new Site();
  // The first batch of an isolate reserves memory, which keeps it alive anyway.
  await site.measure(() => site.kv.items.getMany(["c", "d"]));
  await site.measure(() => sleep(1_000));
  const keepAlive = vi.spyOn(waitUntil, "keepAlive");
  site.states[store] = "hanging";
  call(site).catch(() => {});
  const keptWork = () => Promise.all(keepAlive.mock.calls.map(([work]) => work));
  const { ms } = await site.measure(() => sleep(1).then(keptWork));
  expect(ms).toBeGreaterThan(2_000);
});

it.for<readonly [Store, Call]>([
  ["redis", send],
  ["node", ({ kv }) => kv.quorum.get("a")],
])("logs a few lines, and counts the rest, while the %s is dead", async ([store, call]) => {
  const site = new Site();
  site.states[store] = "dead";
  await learnOfOutage(site, call);
  const log = spyOnLog("error");
  for (let n = 0; n < 20; n += 1) await site.measure(() => call(site));
  expect(log.mock.calls.length).toBeLessThanOrEqual(5);
  await learnOfOutage(site, call, -2_000);
  expect(log.mock.calls.join()).toMatch(/"skipped":\d\d/);
});
