/** `drain` on a topic that gets the messages of timers. */
import { hash } from "node:crypto";
import { expect, inject, it } from "vitest";
import { createClient, type DueTimer } from "../../../shared/client/index.ts";
import { bundleSource, withLongFirstAttempt } from "../../testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../testing/processes/miniflare.ts";
import { useStarted } from "../../testing/stores/use-test-stores.ts";
import { connect } from "../backup/target-client.ts";
import { drain } from "./drain.ts";

const DAY_MS = 86_400_000;
const WAIT = { timeoutMs: 60_000 };
const FAST = { ...WAIT, fastForward: true };
/** Each test takes one of these tenants, whose name is its API key. */
const TENANTS = Array.from({ length: 12 }, (_, index) => `tenant-${index}`);

/** A key's value tells the handler what to do. */
const APP = `
  import { withTooling } from "../../../functions/tooling/index.ts";
  import { patternsOf } from "../../../functions/library/patterns-of.ts";
  import { consumers } from "../../../functions/line-streams/consumers/index.ts";
  import { lineStreams } from "../../../functions/line-streams/index.ts";
  import { bloomSstable } from "../../../functions/bloom-sstable/index.ts";
  export { SstableStore } from "../../../durable-objects/index.ts";
  export const StreamMonitor = consumers({
    "due-jobs": {
      partitions: 1,
      audit() {},
      worker: {
        retryMs: 3_600_000,
        maxDeliveries: 2,
        async handle({ payload: { store, key, at }, tenant }, env) {
          if (!store) return;
          const db = patternsOf(bloomSstable)(env, { tenant }).store(store);
          const value = await db.get(key);
          if (value === "failing") throw new Error("The mail provider is down");
          if (value === "forgotten") return;
          if (value === "slow") await scheduler.wait(1_000);
          if (value === "canceling") await db.delete("unwanted");
          if (value > 0) await db.set(key, value - 1, { timer: { topic: "due-jobs", at: at + 1_000 } });
          else await db.delete(key);
        },
      },
    },
  });
  export default withTooling({ fetch: () => new Response() }, { patterns: [bloomSstable, lineStreams] });`;

const worker = useStarted(
  async () => {
    const code = await bundleSource(APP, { dir: import.meta.dirname });
    const scopes = ["read", "write", "admin"];
    const keys = TENANTS.map((id) => ({ id, sha256: hash("sha256", id), tenant: id, scopes }));
    const app = {
      ...moduleWorker(withLongFirstAttempt(code)),
      bindings: {
        ...inject("workerBindings"),
        INSTANCE: crypto.randomUUID(),
        API_KEYS: JSON.stringify(keys),
      },
      durableObjects: {
        STREAM_MONITOR: { className: "StreamMonitor", useSQLite: true },
        SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
      },
    };
    const miniflare = startMiniflare([app], QUIET);
    return { url: `${(await miniflare.ready).origin}/_kv`, stop: () => miniflare.dispose() };
  },
  ({ stop }) => stop(),
);

let tenantsUsed = 0;

function setUp() {
  const key = `${TENANTS[tenantsUsed++]}`;
  const kv = createClient({ url: worker.url, key, deadlineMs: 60_000 });
  const topic = kv.topic<Partial<DueTimer>>("due-jobs");
  const now = Date.now();
  return {
    kv,
    key,
    topic,
    now,
    set: (key: string, value: unknown, days: number, store = "jobs") =>
      kv.store(store).set(key, value, { timer: { topic: "due-jobs", at: now + days * DAY_MS } }),
    keysLeft: async () => (await kv.store("jobs").list()).items.map(({ key }) => key),
    keysSent: async () => (await topic.retained()).messages.map(({ payload }) => payload.key),
  };
}

it("fast-forwards the timers of all stores and the delayed messages, soonest first", async () => {
  const { kv, topic, now, set, keysLeft, keysSent } = setUp();
  await set("fourth", 0, 4);
  await set("first", "canceling", 1);
  await set("unwanted", 0, 1.5);
  await set("third", 0, 3, "other jobs");
  await topic.send({ key: "second" }, { deliverAt: now + 2 * DAY_MS });
  await kv.store("jobs").set("elsewhere", 0, { timer: { topic: "other", at: now + DAY_MS } });

  expect(await drain(kv, "due-jobs", FAST)).toEqual([]);
  expect(await keysSent()).toEqual(["first", "second", "third", "fourth"]);
  expect(await keysLeft()).toEqual(["elsewhere"]);
  await expect(kv.topic("other").stats()).rejects.toMatchObject({ code: "no_such_topic" });
});

it("follows a timer that its handler moves, and moves no clock", async () => {
  const { kv, topic, now, set, keysLeft } = setUp();
  await kv.store("jobs").set("lasting", 1, { ttlMs: DAY_MS });
  await set("chain", 2, 2);
  expect(await drain(kv, "due-jobs", FAST)).toEqual([]);
  const { messages } = await topic.retained();
  expect(messages.map(({ payload }) => Number(payload.at) - now - 2 * DAY_MS)).toEqual([
    0, 1_000, 2_000,
  ]);
  expect(await keysLeft()).toEqual(["lasting"]);
});

it("waits for a timer that is due, but with skipDelayed not for a later one", async () => {
  const { kv, set, keysLeft } = setUp();
  await set("later", 0, 1);
  expect(await drain(kv, "due-jobs", { ...FAST, skipDelayed: true })).toEqual([]);
  await set("due", "slow", 0);
  expect(await drain(kv, "due-jobs", { ...WAIT, skipDelayed: true })).toEqual([]);
  expect(await keysLeft()).toEqual(["later"]);
});

it("ignores a timer whose key expires first", async () => {
  const { kv, now, set, keysSent } = setUp();
  const timer = { topic: "due-jobs", at: now + 2 * DAY_MS };
  const expiring = { ttlMs: DAY_MS, timer };
  await expect(kv.store("jobs").set("expiring", 0, expiring)).rejects.toThrow("ends too soon");
  await kv.store("jobs").set("expiring", 0, { timer });
  await kv.store("jobs").set("expiring", 0, { ttlMs: DAY_MS });
  await kv.store("jobs").set("lasting", 0, { ttlMs: 3 * DAY_MS, timer });
  await set("later", 0, 3);
  expect(await drain(kv, "due-jobs", FAST)).toEqual([]);
  expect(await keysSent()).toEqual(["lasting", "later"]);
});

it("lists a snapshot's timers only to an export that keeps them", async () => {
  const { set, key } = setUp();
  await set("job", 0, 1);
  const route = "GET /bloom-sstable/stores/{store}/keys";
  const input = { path: { store: "jobs" }, query: { snapshot: "new" } };
  const target = { url: worker.url, key };
  expect((await createClient(target).request(route, input)).error).toMatchObject({
    code: "bad_query",
    detail: expect.stringContaining("Update edge-kv-patterns"),
  });
  const clientOf = connect({
    ...target,
    hasResponded: true,
    log() {},
    signal: AbortSignal.any([]),
  });
  const { data } = await clientOf().request(route, input);
  expect(data?.items).toMatchObject([{ timer: { topic: "due-jobs" } }]);
});

it("names the timer that it has waited for in vain", async () => {
  const { kv, set, keysLeft } = setUp();
  await set("later", 0, 1);
  await expect(drain(kv, "due-jobs", { timeoutMs: 3_000 })).rejects.toThrow(
    'It has 1 timers, the next on the key "later" of the store "jobs".',
  );
  expect(await keysLeft()).toEqual(["later"]);
});

it.for([
  ["forgotten", 0, WAIT, "Its handler must delete the key"],
  ["forgotten", 1, FAST, "Its handler must delete the key"],
  ["failing", 1, FAST, 'group "worker" has failed: .*The mail provider is down'],
] as const)(
  "fails if a %s timer, due in %i days, remains",
  async ([value, days, options, advice]) => {
    const { kv, set, keysSent } = setUp();
    await set("job", value, days);
    await expect(drain(kv, "due-jobs", options)).rejects.toThrow(
      new RegExp(`"job" in the store "jobs" was sent, but is still set.*${advice}`),
    );
    expect(await keysSent()).toEqual(["job"]);
  },
);

it("does not blame a timer that another group has yet to handle, or has just handled", async () => {
  const { kv, key, topic, set, keysLeft, keysSent } = setUp();
  await topic.group("worker").pause();
  await set("job", 0, 0);
  await expect.poll(keysSent, { timeout: WAIT.timeoutMs }).toEqual(["job"]);
  let sends = 0;
  const overtaken = createClient({
    url: worker.url,
    key,
    deadlineMs: 60_000,
    async fetch(to: string, init: RequestInit) {
      const response = await fetch(to, init);
      if (to.includes("/timers/send")) sends += 1;
      // The group finishes after the timer has been listed, and before the topic's stats are read again.
      if (to.includes("/keys?") && sends === 2) {
        await topic.group("worker").resume();
        await drain(kv, "due-jobs", WAIT);
      }
      return response;
    },
  });
  expect(await drain(overtaken, "due-jobs", { ...WAIT, group: "audit" })).toEqual([]);
  expect(await keysLeft()).toEqual([]);
});
