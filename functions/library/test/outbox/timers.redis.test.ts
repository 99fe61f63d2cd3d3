/** When a store sends its timers, what that costs, and what happens if it cannot. */
import { describe, it } from "vitest";
import { useStarted, useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import type { Timer } from "../../../../shared/client/index.ts";
import { countBilledCommands } from "../../../../shared/redis/billed-commands.ts";
import { numbers, type StoreEvent, startApp, uniqueName } from "./fixture.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const SEND = "POST /bloom-sstable/stores/{store}/timers/send";

const stores = useTestStores("redis");
const app = useStarted(
  () => startApp({ redis: stores.redis }),
  (started) => started.stop(),
);

const now = () => app.control<number>("now");

/** A store whose key `a` has a timer that is due in an hour. */
async function withTimer(prefix = "store") {
  const [store, topic] = [app.openStore(prefix), uniqueName()];
  const timer = { topic, at: (await now()) + HOUR_MS };
  await store.db.set("a", 1, { timer });
  const message = { store: store.path.store, key: "a", at: timer.at };
  return { store, db: store.db, topic, timer, message };
}

const puts = (count: number, timer: Timer, from = 0) =>
  numbers(count, from).map((at) => ({ put: { key: `k${at}`, value: 1, timer } }));

async function costOf(work: () => Promise<unknown>) {
  await app.takeEvents();
  await work();
  const events = await app.takeEvents();
  const total = (name: keyof Omit<StoreEvent, "method">) =>
    events.reduce((sum, event) => sum + event[name], 0);
  return { rows: total("rowsWritten"), alarms: total("alarms"), redis: total("redis") };
}

describe("a timer", () => {
  it("is sent at its time, and repeats ever more slowly until it is canceled", async ({
    expect,
  }) => {
    const { store, db, topic, timer, message } = await withTimer();
    const sendAt = async () => (await store.timers())?.next?.sendAt ?? 0;
    const waits: number[] = [];
    await app.takeLog();
    for (const sends of numbers(7, 1)) {
      const atMs = await sendAt();
      await store.ring();
      expect(Math.abs((await now()) - atMs)).toBeLessThan(MINUTE_MS);
      waits.push(Math.round(((await sendAt()) - atMs) / MINUTE_MS));
      // The outbox has set an alarm too.
      await store.ring();
      expect(await store.payloads(topic)).toEqual(Array(sends).fill(message));
      expect(await store.timers()).toMatchObject({
        ...{ count: 1, overdue: 0, sent: 1, repeating: Number(sends >= 4) },
        mostSent: [{ key: "a", ...timer, sends }],
      });
      const warning = `The store "${message.store}" has sent the timer of "a" to the topic "${topic}" ${sends} times`;
      expect((await app.takeLog()).includes(warning)).toBe(sends >= 4);
    }
    expect(waits).toEqual([5, 20, 80, 320, 1_280, 1_440, 1_440]);
    await db.set("a", 2, { timer: null });
    expect(await store.ringAll()).toBe(1);
    expect(await store.payloads(topic)).toHaveLength(7);
  });

  it("outlives writes that do not mention it, and every read returns it", async ({ expect }) => {
    const { store, db, timer } = await withTimer();
    await db.set("a", 2);
    await db.update<number>("a", (value) => Number(value) + 1);
    await db.increment("a");
    await db.batch([{ put: { key: "a", value: 5 } }]);
    await db.batch([], { increments: [{ key: "a" }] });
    await db.transaction(async (tx) => tx.set("a", Number(await tx.get("a")) + 1));
    expect(await db.entry("a")).toMatchObject({ value: 7, timer });
    expect((await db.list()).items).toMatchObject([{ timer }]);
    const input = { path: store.path, body: { keys: ["a"] } };
    const { data } = await store.kv.request("POST /bloom-sstable/stores/{store}/mget", input);
    expect(data?.items).toMatchObject([{ timer }]);
  });

  it.for(["null", "delete", "expiry", "clear", "destroy"] as const)(
    "is canceled by %s, without a request to Redis",
    async (way, { expect }) => {
      const cost = await costOf(async () => {
        const { store, db } = await withTimer();
        if (way === "null") await db.set("a", 1, { timer: null });
        else if (way === "delete") await db.delete("a");
        else if (way === "expiry") await db.set("a", 1, { ttlMs: 10 * MINUTE_MS });
        else await db[way]();
        await store.ringAll();
        expect((await db.entry("a"))?.timer).toBeUndefined();
        if (way === "destroy") expect(await store.timers()).toBeUndefined();
        else expect(await store.sql("SELECT * FROM timers")).toEqual([]);
      });
      expect(cost.redis).toBe(0);
    },
  );

  it("bills two rows to set and one to cancel, and nothing to keep", async ({ expect }) => {
    const { store, db, topic, timer } = await withTimer();
    const put = (key: string, fields = {}) =>
      costOf(() => db.batch([{ put: { key, value: 1, ...fields } }]));
    const later = (ms: number) => ({ timer: { topic, at: timer.at + ms } });
    // Each includes the log's row.
    expect(await put("b", later(1))).toEqual({ rows: 3, alarms: 0, redis: 0 });
    expect(await put("b", later(2))).toEqual({ rows: 3, alarms: 0, redis: 0 });
    expect(await put("b", later(2))).toEqual({ rows: 1, alarms: 0, redis: 0 });
    expect(await put("b")).toEqual({ rows: 1, alarms: 0, redis: 0 });
    expect(await put("c")).toEqual({ rows: 1, alarms: 0, redis: 0 });
    const deleted = await costOf(() => db.batch([{ delete: { key: "b" } }]));
    expect(deleted).toEqual({ rows: 2, alarms: 0, redis: 0 });

    // The first message creates the outbox and the topic.
    await store.send([{ topic, payload: 1 }]);
    await store.ring();
    expect(await costOf(store.ring)).toEqual({ rows: 5, alarms: 2, redis: 1 });
  });

  it("takes seven Redis commands if it is sent alone to a quiet topic", async ({ expect }) => {
    const { store, topic } = await withTimer();
    const count = async () => countBilledCommands(await stores.direct.info("commandstats"));
    const commandsOf = async (work: () => Promise<unknown>) => {
      const before = await count();
      await work();
      return (await count()) - before;
    };
    await store.kv.topic(topic, { partitions: 1 }).send(0);
    await store.send([{ topic, payload: 1 }]);
    await store.send([{ topic, payload: 2 }]);
    await store.ring();
    expect(await commandsOf(store.ring)).toBe(7);
    expect(await store.payloads(topic)).toHaveLength(4);
  });

  it("leaves a store that has none as it was", async ({ expect }) => {
    const store = app.openStore();
    await store.db.set("a", 1, { timer: null });
    await store.crash();
    const cost = await costOf(() => store.db.batch([{ put: { key: "a", value: 2 } }]));
    expect(cost).toEqual({ rows: 1, alarms: 0, redis: 0 });
    expect(await store.timers()).toBeUndefined();
  });

  it("uses the names that the library takes", async ({ expect }) => {
    const [name, topic] = [`é/${uniqueName()}`, `ü|${uniqueName()}`];
    const kv = app.client();
    const store = app.openStore("", "main", `=C3=A9=2F${name.slice(2)}`);
    const timer = { topic, at: (await now()) + HOUR_MS };
    await kv.store(name).set("ä", 1, { timer: { topic, at: new Date(timer.at) } });
    const at = new Date(timer.at).toISOString();
    await kv.store(name).batch([{ put: { key: "ö", value: 1, timer: { topic, at } } }]);
    expect((await kv.store(name).entry("ä"))?.timer).toEqual(timer);
    expect((await kv.store(name).list()).items).toMatchObject([{ timer }, { timer }]);
    await store.ring();
    expect(await store.payloads(topic)).toEqual(
      expect.arrayContaining(["ä", "ö"].map((key) => ({ store: name, key, at: timer.at }))),
    );
  });
});

describe("a write with a timer", () => {
  it("is rejected, and changes nothing, if the timer could never be sent", async ({ expect }) => {
    const { store, db, timer } = await withTimer();
    const rejects = async (target: typeof db, bad: Timer, code: RegExp, message: RegExp) => {
      const writes = [
        () => target.set("b", 1, { timer: bad }),
        () => target.batch([{ put: { key: "b", value: 1, timer: bad } }]),
        () => target.transaction((tx) => tx.set("b", 1, { timer: bad })),
      ];
      for (const write of writes) {
        await expect(write()).rejects.toMatchObject({
          code: expect.stringMatching(code),
          message: expect.stringMatching(message),
        });
      }
      expect(await target.get("b")).toBeNull();
    };
    const seconds = Math.round(timer.at / 1_000);
    for (const at of [seconds, new Date(seconds), new Date(seconds).toISOString(), Number.NaN])
      await rejects(db, { ...timer, at }, /^bad_/, /Unix milliseconds/);
    await rejects(db, { ...timer, at: "tomorrow" }, /^bad_/, /ISO 8601/);
    await rejects(db, { ...timer, at: timer.at + 367 * 24 * HOUR_MS }, /^bad_/, /366 days/);
    await rejects(db, { ...timer, topic: "é".repeat(30) }, /^bad_/, /128 characters/);
    await rejects(store.kv.store("é".repeat(30)), timer, /^bad_name/, /128 characters/);
    const limited = app.client({ key: "store-only" }).store(store.path.store);
    await rejects(limited, timer, /missing_scope/, /line-streams/);
    await limited.set("a", 2);
    await app.control("setSender", false);
    await rejects(db, timer, /not_configured/, /consumers\(\)/).finally(() =>
      app.control("setSender", true),
    );
  });

  it("is checked over HTTP, where other patterns know no timers", async ({ expect }) => {
    const { store, timer } = await withTimer();
    const put = async (query: string, mount = "_kv", headers = {}) => {
      const url = `${app.origin}/${mount}/bloom-sstable/stores/${store.path.store}/keys/b?${query}`;
      const authorization = mount === "_kv" ? { Authorization: "Bearer operator" } : {};
      const init = { method: "PUT", body: "1", headers: { ...authorization, ...headers } };
      return (await fetch(url, init)).status;
    };
    const [topic, at] = [`timerTopic=${timer.topic}`, `timerAt=${timer.at}`];
    for (const query of [
      topic,
      at,
      `${topic}&timerAt=1800000000`,
      `${topic}&${at}&cancelTimer=true`,
    ])
      expect(await put(query), query).toBe(400);
    expect(await put(`${topic}&${at}`, "mounted")).toBe(403);
    const once = { "Idempotency-Key": "once" };
    expect(await put(`${topic}&${at}`, "_kv", once)).toBe(201);
    expect(await put(`${topic}&timerAt=${timer.at + 1}`, "_kv", once)).toBe(422);
    // @ts-expect-error: only a store has timers
    await expect(store.kv.ring.set("a", 1, { timer })).rejects.toThrow("has no option timer");
  });
});

describe("the alarm", () => {
  it("is not postponed by what a new instance writes", async ({ expect }) => {
    const { store, db, topic, timer } = await withTimer();
    await store.crash();
    await db.set("b", 1, { timer: { topic, at: timer.at + HOUR_MS } });
    expect(await store.alarmInMs()).toBeLessThanOrEqual(HOUR_MS);
    await app.control("pass", (await store.alarmInMs()) - 2_000);
    await store.crash();
    await store.send([{ topic, payload: 1 }]);
    expect(await store.alarmInMs()).toBeLessThanOrEqual(2_000);
  });

  it("is set again by any call once it is lost", async ({ expect }) => {
    const { store, db, topic, message } = await withTimer();
    await store.crash().then(store.loseAlarm);
    await app.control("pass", 2 * HOUR_MS);
    await db.get("other");
    await store.ring();
    expect(await store.payloads(topic)).toEqual([message]);
  });

  it("is set again by a call before the timer is due, and only if it is lost", async ({
    expect,
  }) => {
    const { store, db, topic, message } = await withTimer();
    await store.crash();
    expect(await costOf(() => db.get("other"))).toEqual({ rows: 0, alarms: 0, redis: 0 });
    await store.crash().then(store.loseAlarm);
    await db.get("other");
    await store.ring();
    expect(await store.payloads(topic)).toEqual([message]);
  });

  it("sends many timers a hundred to a request, and another topic's at once", async ({
    expect,
  }) => {
    const { store, db, topic, timer, message } = await withTimer();
    const busy = { topic: uniqueName(), at: timer.at };
    for (const from of [0, 1_000]) await db.batch(puts(1_000, busy, from));
    await app.takeEvents();
    await store.ring();
    expect(await store.payloads(topic)).toEqual([message]);
    while ((await store.alarmInMs()) < MINUTE_MS) await store.ring();
    const sends = (await app.takeEvents()).reduce((sum, event) => sum + event.sends, 0);
    expect(sends).toBe(21);
    expect(await store.payloads(busy.topic)).toHaveLength(2_000);
  });
});

describe("timers that cannot be sent", () => {
  it("raise the alert, cost no more than a stuck message, and can be canceled", async ({
    expect,
  }) => {
    const { store, db, topic, timer, message } = await withTimer();
    await db.batch(puts(50, { topic, at: timer.at + MINUTE_MS }));
    await app.control("failRedis", { rejects: 1e9 });
    await app.control("takeMetrics");
    try {
      while ((await now()) < timer.at + 6 * MINUTE_MS) await store.ring();
      await store.ring();
      expect(await app.control("takeMetrics")).toContain("outbox_stalled");
      await app.control("pass", 30 * 24 * HOUR_MS);
      await store.ring();
      await store.ring();
      const startMs = await now();
      const cost = await costOf(async () => {
        for (const _ of numbers(4)) await store.crash().then(store.ring).then(store.ring);
      });
      expect((await now()) - startMs).toBeGreaterThan(0.95 * HOUR_MS);
      expect(cost.rows + cost.alarms).toBeLessThanOrEqual(12);
      expect(await store.outbox()).toMatchObject([{ messages: 1 }]);
      expect(await store.timers()).toMatchObject({ overdue: 51, repeating: 0 });
      await db.clear({ prefix: "k" });
    } finally {
      await app.control("failRedis", {});
    }
    while ((await store.timers())?.overdue !== 0) await store.ring();
    expect(await store.payloads(topic)).toEqual([message, message]);
  });

  it("raise the alert while the outbox cannot be written, and leave afterwards", async ({
    expect,
  }) => {
    const { store, topic, timer, message } = await withTimer();
    await store.sql(
      "CREATE TABLE outbox (lane, position, start_bytes, end_bytes, at_ms, group_size, error, message CHECK (0))",
    );
    await app.control("takeMetrics");
    let alarms = 0;
    for (; (await now()) < timer.at + HOUR_MS; alarms += 1) await store.ring();
    expect(alarms).toBeLessThan(50);
    expect(await app.control("takeMetrics")).toContain("outbox_stalled");
    expect(await app.takeLog()).toMatch(/could not send a timer .*outbox_stalled/);
    await store.sql("DROP TABLE outbox");
    await store.ring();
    expect(await store.payloads(topic)).toEqual([message]);
  });

  it("are repaired from their keys if the index is damaged", async ({ expect }) => {
    const { store, topic, message } = await withTimer();
    await store.sql("UPDATE timers SET at_ms = 5");
    await store.ring();
    await store.ring();
    expect(await store.payloads(topic)).toEqual([message]);
  });

  it("do not include those of a store that is full, or closed by damage", async ({ expect }) => {
    const [full, closed] = [await withTimer("small"), await withTimer()];
    const fill = async () => {
      for (const key of numbers(100)) await full.db.set(`${key}`, "x".repeat(250_000));
    };
    await expect(fill()).rejects.toMatchObject({ code: "store_full" });
    await closed.store.sql("UPDATE wal SET bytes = x'00', keys = x'00'");
    for (const { store, topic, message } of [full, closed]) {
      await store.crash();
      await app.control("pass", HOUR_MS);
      await store.ring();
      expect(await store.payloads(topic)).toEqual([message]);
    }
  });
});

describe("sending timers now", () => {
  it("sends each that matches once, or a named key again, and moves none", async ({ expect }) => {
    const { store, db, topic, timer, message } = await withTimer();
    const other = { topic: uniqueName(), at: timer.at + HOUR_MS };
    await db.set("b", 1, { timer: other });
    const send = async (body: { key?: string; topic?: string; until?: number }) =>
      (await store.kv.request(SEND, { path: store.path, body })).data;
    expect(await send({ until: timer.at - 1 })).toMatchObject({ sent: 0 });
    expect(await send({ until: timer.at })).toMatchObject({ sent: 1, hasMore: false });
    expect(await send({ topic })).toMatchObject({ sent: 0 });
    expect(await send({ key: "a" })).toMatchObject({ sent: 1 });
    expect(await send({ key: "missing" })).toMatchObject({ sent: 0 });
    expect(await send({})).toMatchObject({ sent: 1 });
    await app.settle();
    expect(await store.payloads(topic)).toEqual([message, message]);
    expect(await store.timers()).toMatchObject({ sent: 2, next: { key: "a", sendAt: timer.at } });
  });
});
