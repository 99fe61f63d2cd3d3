import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env, exports } from "cloudflare:workers";
import { beforeEach, describe, inject, it, vi } from "vitest";
import { claimLinesAbout, spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { topicKeys } from "../../../shared/protocols/line-streams/keys.ts";
import { consumers } from "../consumers/index.ts";
import { createHttpCalls } from "./http-calls.ts";

const { call, newName, poll, topicWithGroup } = createHttpCalls(exports.default, inject("apiKey"));

const wait = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

const space = { instance: env.INSTANCE, tenant: "test" };
const DEAD_MS = 31_000;

async function redis(...command: readonly (string | number)[]): Promise<unknown> {
  const { url, token } = inject("redis");
  const reply = await fetch(url, {
    method: "POST",
    headers: { Authorization: `Bearer ${token}` },
    body: JSON.stringify(command),
  });
  const { result } = await reply.json<{ result: unknown }>();
  return result;
}

const monitorOf = (topic: string) => env.STREAM_MONITOR.getByName(`${env.INSTANCE}/test/${topic}`);

/** Runs the alarm as soon as the monitor has been notified, which happens after a response. */
async function runRound(topic: string): Promise<void> {
  await vi.waitFor(async () => {
    if (!(await runDurableObjectAlarm(monitorOf(topic)))) throw new Error("no alarm is set");
  }, 30_000);
}

async function silence(topic: string, consumer: string): Promise<void> {
  const key = topicKeys(space, topic).group("g").group;
  await redis("HSET", key, `s ${consumer}`, Date.now() - DEAD_MS);
}

describe("the monitor of a topic", () => {
  it("gives the messages of a dead consumer to a live one, and removes the dead one", async ({
    expect,
  }) => {
    const topic = await topicWithGroup({ visibilityMs: 1_000 });
    await poll(topic, { consumer: "bob" });
    const messages = [{ payload: 1 }, { payload: 2 }];
    await call("POST", `${topic}/messages`, { body: { messages } });
    await poll(topic);
    await silence(topic, "ann");
    await wait(1_050);
    await runRound(topic);
    const { body } = await call("GET", `${topic}/groups/g/pending`);
    expect(body.pending).toMatchObject([{ consumer: "bob" }, { consumer: "bob" }]);
    const stats = await call("GET", `${topic}/stats`);
    expect(stats.body.groups[0].consumers).toMatchObject([{ consumer: "bob", pending: 2 }]);
    const again = await poll(topic, { consumer: "bob" });
    expect(again.body.messages).toMatchObject([{ deliveries: 2 }, { deliveries: 2 }]);
  });

  it("leaves messages with a silent consumer until they are due", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 60_000 });
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    const [message] = (await poll(topic)).body.messages;
    const key = topicKeys(space, topic).group("g").group;
    await redis("HSET", key, "s ann", Date.now() - 4 * 60_000);
    await runRound(topic);
    // The next round is delayed by as long as the consumer has been silent.
    const atMs = await runInDurableObject(monitorOf(topic), (_, { storage }) => storage.getAlarm());
    expect(Math.round(((atMs ?? 0) - Date.now()) / 60_000)).toBe(4);
    const acked = await call("POST", `${topic}/groups/g/ack`, {
      body: { receipts: [message.receipt] },
    });
    expect(acked.status).toBe(200);
  });

  it("trims old messages without any producer, but none that are unacknowledged", async ({
    expect,
  }) => {
    const topic = newName();
    await call("PUT", topic, { body: { partitions: 1, retentionMs: 300 } });
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    await wait(350);
    await runRound(topic);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(0);
    await call("PUT", `${topic}/groups/g`, {
      body: { from: "earliest", visibilityMs: 1_000, maxDeliveries: 3 },
    });
    await call("POST", `${topic}/messages`, { body: { payload: 2 } });
    await wait(350);
    await runRound(topic);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(1);
    const [message] = (await poll(topic)).body.messages;
    await call("POST", `${topic}/groups/g/ack`, { body: { receipts: [message.receipt] } });
    await runRound(topic);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(0);
  });

  it("trims a late acknowledged message although another partition has only new ones", async ({
    expect,
  }) => {
    const topic = newName();
    const hour = 3_600_000;
    await call("PUT", topic, { body: { partitions: 2, retentionMs: hour } });
    await call("PUT", `${topic}/groups/g`, { body: { from: "earliest", visibilityMs: 60_000 } });
    const keys = topicKeys(space, topic);
    await redis("XADD", keys.stream(0), `${Date.now() - 2 * hour}-0`, "p", "1", "k", "");
    await redis("XADD", keys.stream(1), "*", "p", "2", "k", "");
    const { messages } = (await poll(topic)).body;
    await runRound(topic);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(2);
    const receipts = messages.map(({ receipt }: { receipt: string }) => receipt);
    await call("POST", `${topic}/groups/g/ack`, { body: { receipts } });
    await runRound(topic);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(1);
  });

  it("trims what only a deleted group still needed", async ({ expect }) => {
    const topic = newName();
    await call("PUT", topic, { body: { partitions: 1, retentionMs: 300 } });
    await call("PUT", `${topic}/groups/g`, {
      body: { from: "earliest", visibilityMs: 1_000, maxDeliveries: 3 },
    });
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    await wait(350);
    await runRound(topic);
    expect(await runDurableObjectAlarm(monitorOf(topic))).toBe(true);
    // That alarm only checks whether the new group ever starts. The deletion must set its own.
    await runInDurableObject(monitorOf(topic), (_, { storage }) => storage.deleteAlarm());
    await call("DELETE", `${topic}/groups/g`);
    await runRound(topic);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(0);
  });

  it("trims everything beyond a new limit, even if it is notified only by a retried call", async ({
    expect,
  }) => {
    const topic = newName();
    const messages = Array.from({ length: 100 }, () => ({ payload: 1 }));
    await call("PUT", topic, { body: { partitions: 1 } });
    for (let n = 0; n < 11; n += 1) await call("POST", `${topic}/messages`, { body: { messages } });
    await call("PUT", topic, { body: { partitions: 1, maxLength: 1 } });
    await runInDurableObject(monitorOf(topic), (_, { storage }) => storage.deleteAlarm());
    await call("PUT", topic, { body: { partitions: 1, maxLength: 1 } });
    await runRound(topic);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(1);
  });

  it("stops when its consumers are silent and hold nothing", async ({ expect }) => {
    const topic = await topicWithGroup({ visibilityMs: 1_000 });
    expect(await runDurableObjectAlarm(monitorOf(topic))).toBe(false);
    // Turns the default retention off.
    await call("PUT", topic, { body: { maxLength: 100 } });
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    const [message] = (await poll(topic)).body.messages;
    await call("POST", `${topic}/groups/g/ack`, { body: { receipts: [message.receipt] } });
    const runs = () => runDurableObjectAlarm(monitorOf(topic));
    await runRound(topic);
    expect(await runs()).toBe(true);
    await silence(topic, "ann");
    expect([await runs(), await runs()]).toEqual([true, false]);
    expect((await call("GET", `${topic}/stats`)).body.groups[0].consumers).toEqual([]);
  });

  it("schedules a round for messages that have yet to expire", async ({ expect }) => {
    const topic = newName();
    await call("PUT", topic, { body: { partitions: 2, retentionMs: 3_600_000 } });
    await call("POST", `${topic}/messages`, { body: { payload: 1 } });
    await runRound(topic);
    expect(await runDurableObjectAlarm(monitorOf(topic))).toBe(true);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(1);
  });

  it("stops when there are no old messages left", async ({ expect }) => {
    const topic = newName();
    await call("PUT", topic, { body: { partitions: 2, retentionMs: 300 } });
    await call("POST", `${topic}/messages`, { body: { messages: [{ payload: 1 }] } });
    const runs = () => runDurableObjectAlarm(monitorOf(topic));
    await wait(350);
    await runRound(topic);
    expect([await runs(), await runs()]).toEqual([true, false]);
    expect((await call("GET", `${topic}/stats`)).body.length).toBe(0);
  });

  it("retries with exponential backoff, however long the store is unavailable", async ({
    expect,
  }) => {
    const topic = newName();
    const hours = 3_600_000;
    await redis("SET", topicKeys(space, topic).topic, "no hash, so each round fails");
    await monitorOf(topic).watch({ ...space, topic });
    const inMs = await runInDurableObject(monitorOf(topic), async (object, { storage }) => {
      storage.sql.exec("UPDATE watched SET everyMs = ?", 24 * hours);
      await storage.deleteAlarm();
      await object.alarm();
      return ((await storage.getAlarm()) ?? 0) - Date.now();
    });
    expect(Math.round(inMs / hours)).toBe(48);
  });

  it("continues when the topic is recreated during the last round", async ({ expect }) => {
    const topic = newName();
    const watched = { ...space, topic };
    const monitor = monitorOf(topic);
    await monitor.watch(watched);
    const rows = await runInDurableObject(monitor, async (object, { storage }) => {
      await storage.deleteAlarm();
      await Promise.all([object.alarm(), object.watch(watched)]);
      return storage.sql.exec("SELECT topic FROM watched").toArray();
    });
    expect(rows).toEqual([{ topic }]);
  });

  it("stops when the topic is deleted", async ({ expect }) => {
    const topic = await topicWithGroup();
    await poll(topic);
    await call("DELETE", topic);
    await runRound(topic);
    expect(await runDurableObjectAlarm(monitorOf(topic))).toBe(false);
  });
});

describe("a group that seems to have stopped", () => {
  async function suspected(topic: string) {
    claimLinesAbout(topic);
    await call("PUT", topic, { body: { partitions: 1, retentionMs: 60_000 } });
    await call("PUT", `${topic}/groups/g`, { body: { from: "earliest", visibilityMs: 1_000 } });
    await redis("XADD", topicKeys(space, topic).stream(0), "1-0", "p", 1, "k", "");
    const round = () => runInDurableObject(monitorOf(topic), (object) => object.alarm());
    await call("PUT", topic, { body: { retentionMs: 61_000 } });
    await round();
    /** Moves the suspicion into the past, and runs a round. */
    return async (minutes: number) => {
      await runInDurableObject(monitorOf(topic), (_, { storage: { kv } }) => {
        const suspects = kv.get<Map<string, { sinceMs: number }>>("suspects") ?? new Map();
        for (const suspicion of suspects.values()) suspicion.sinceMs -= minutes * 60_000;
        kv.put("suspects", suspects);
      });
      await round();
    };
  }

  let warnings: string[];
  beforeEach(() => {
    warnings = [];
    spyOnLog("warn").mockImplementation((line) => void warnings.push(String(line)));
    return () => void vi.restoreAllMocks();
  });
  const warningsOf = (topic: string) => warnings.filter((line) => line.includes(`"${topic}"`));

  it("gets its time to return again after a round has failed", async ({ expect }) => {
    const topic = newName();
    const roundAfter = await suspected(topic);
    const outage = vi
      .spyOn(globalThis, "fetch")
      .mockResolvedValue(Response.json({ error: "WRONGPASS" }, { status: 401 }));
    await roundAfter(1);
    outage.mockRestore();
    await roundAfter(1);
    expect(warningsOf(topic)).toEqual([]);
    await roundAfter(1);
    expect(warningsOf(topic)).toEqual([expect.stringContaining("has stopped consuming")]);
  });

  it("gets longer if this Worker has a handler for it", async ({ expect }) => {
    const topic = newName();
    consumers({ [topic]: { g() {} } });
    const roundAfter = await suspected(topic);
    await roundAfter(5);
    expect(warningsOf(topic)).toEqual([]);
    await roundAfter(1);
    expect(warningsOf(topic)).toEqual([expect.stringContaining("This Worker declares it")]);
  });
});
