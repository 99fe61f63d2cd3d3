/** Deployments that change the consumers, including the steps of "Rename or remove a consumer" in the manual. */
import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { beforeEach, describe, it } from "vitest";
import { StreamMonitor } from "../../../../durable-objects/line-streams/stream-monitor.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { topicKeys } from "../../../../shared/protocols/line-streams/keys.ts";
import { inOtherIsolate } from "../../../../shared/testing/other-isolate.ts";
import { patterns } from "../../../library/patterns.ts";
import type { ConsumedMessage, Handlers } from "../../consumers/index.ts";
import type { ConsumerObject } from "../../consumers/schedule-wakeup.ts";
import { call, createConsumedTopic, redeclare, redis, until } from "./fixture.ts";

type Consumed = ReturnType<typeof createConsumedTopic>;

const HOUR_MS = 3_600_000;
const kv = patterns(env, { tenant: "test" });
let lines: string[];

beforeEach(() => {
  lines = [];
  spyOnLog("warn").mockImplementation((line) => void lines.push(String(line)));
});

const warningsOf = ({ name }: Consumed) => lines.filter((line) => line.includes(name));

/** Replaces the topic's groups, and restarts the object of the group `g`. */
async function deploy({ name, object }: Consumed, groups: Handlers<object>[string] = {}) {
  redeclare(name, groups);
  await runInDurableObject(object(), (_, state) => state.abort()).catch(() => {});
}

/** Wakes the group for the last time. */
async function runOut(old: Consumed) {
  await runInDurableObject(old.object(), (_, { storage }) =>
    storage.setAlarm(Date.now() + HOUR_MS),
  );
  await old.endAnnouncement();
  await until(async () => (await old.alarm()) === null);
}

/** What a sender does whose code declares the group. */
const announce = ({ name, object }: Consumed, group = "g", stub = object()) =>
  (stub as unknown as ConsumerObject).expect({ tenant: "test", topic: name, group }, HOUR_MS);

const isDrained = async ({ stats }: Consumed) => {
  const { lag, pending, dead } = await stats();
  return lag + pending + dead === 0;
};

async function withDelayedMessage() {
  const old = createConsumedTopic();
  await old.topic.send("later", { delayMs: HOUR_MS });
  return old;
}

async function makeDelayedDue({ name }: Consumed, group: string) {
  const keys = topicKeys({ instance: env.INSTANCE, tenant: "test" }, name);
  await redis("ZUNIONSTORE", keys.delayed, 1, keys.delayed, "WEIGHTS", 0);
  await redis("HDEL", keys.group(group).group, "delayed");
  await runDurableObjectAlarm(
    env.STREAM_MONITOR.getByName(`${env.INSTANCE}/test/${name}/${group}`),
  );
}

describe("a group that the code no longer declares", () => {
  it("is logged once if a message is not due yet, and then sleeps", async ({ expect }) => {
    const old = await withDelayedMessage();
    await deploy(old);
    await runOut(old);
    await runOut(old);
    expect(warningsOf(old)).toEqual([expect.stringContaining("0 unacknowledged, 1 delayed")]);
  });

  it("is logged by the plain StreamMonitor too", async ({ expect }) => {
    const old = await withDelayedMessage();
    await runInDurableObject(old.object(), (object) => StreamMonitor.prototype.alarm.call(object));
    expect(warningsOf(old)).toEqual([expect.stringContaining("1 delayed")]);
  });

  it("is not logged while senders declare it, as in a rollback", async ({ expect }) => {
    const old = await withDelayedMessage();
    await old.endAnnouncement();
    await until(async () => Number(await old.alarm()) > Date.now() + HOUR_MS / 2);
    await deploy(old);
    await announce(old);
    await runOut(old);
    expect(warningsOf(old)).toEqual([]);
  });

  it("is not logged if it is new, however late its deployment arrives", async ({ expect }) => {
    const added = createConsumedTopic();
    await deploy(added);
    await added.topic.group("g", {}).redrive();
    await added.topic.send("waiting");
    await (added.object() as unknown as ConsumerObject).expect(
      { tenant: "test", topic: added.name, group: "g" },
      0,
    );
    await runOut(added);
    expect(warningsOf(added)).toEqual([]);
  });
});

describe("a new group", () => {
  /** The group `g` has handled two messages, and one between them awaits its retry. */
  async function withHistory() {
    const old = createConsumedTopic({
      retryMs: HOUR_MS,
      onError() {},
      handle: ({ payload }) => payload === "retried" && Promise.reject(new Error("Try again")),
    });
    await old.topic.sendAll(["before", "retried", "after"].map((payload) => ({ payload })));
    await until(async () => {
      const { pending, failing } = await old.stats();
      return old.seen.length === 3 && pending === 1 && failing === 1;
    });
    const handled: string[] = [];
    const handle = ({ payload, deliveries }: ConsumedMessage) =>
      handled.push(`${payload} ${deliveries}`);
    const statsOf = async (name: string) =>
      (await old.topic.stats()).groups.find(({ group }) => group === name);
    return { old, handled, handle, statsOf };
  }

  it.for([false, true])(
    "continues where a removed one has stopped (ordered: %s)",
    async (ordered, { expect }) => {
      const { old, handled, handle, statsOf } = await withHistory();
      await deploy(old, { renamed: { handle, ordered } });
      await old.topic.send("new");
      const renamed = old.topic.group("renamed");
      const inFlight = (await renamed.inFlight()).messages.find(
        ({ payload }) => payload === "retried",
      );
      expect(inFlight?.nextAttemptAt).toBeGreaterThan(Date.now() + HOUR_MS / 2);
      if (inFlight) await renamed.retryNow(inFlight);
      await until(async () => handled.length >= 2 && (await statsOf("renamed"))?.pending === 0);
      expect(handled.sort()).toEqual(["new 1", "retried 2"]);
      expect(await statsOf("renamed")).toMatchObject({ lag: 0, consumers: [{ pending: 0 }] });
      await until(async () => (await statsOf("g")) === undefined);
      expect(warningsOf(old)).toEqual([]);
    },
  );

  it.for(["with `from`", "beside the others"])("gets all messages %s", async (kind, { expect }) => {
    const { old, handled, handle } = await withHistory();
    await call("PUT", `${old.name}/groups/external`, { body: { from: "latest" } });
    await deploy(
      old,
      kind === "with `from`" ? { added: { handle, from: "earliest" } } : { g() {}, added: handle },
    );
    await old.topic.send("new");
    await expect.poll(() => handled.sort()).toEqual(["after 1", "before 1", "new 1", "retried 1"]);
  });
});

describe("a limit that is removed from the code", () => {
  const DAY_MS = 24 * HOUR_MS;

  /** Deploys the limits, sends a message, and returns the stored topic. */
  async function storedWith(consumed: Consumed, limits: { retentionMs?: number }) {
    await deploy(consumed, { ...limits, g() {} });
    await consumed.topicIn(inOtherIsolate(env)).send(1);
    return (await call("GET", consumed.name)).body;
  }

  it("gives way to the default, and to a sender's definition", async ({ expect }) => {
    const consumed = createConsumedTopic();
    expect((await storedWith(consumed, { retentionMs: HOUR_MS })).retentionMs).toBe(HOUR_MS);
    expect((await storedWith(consumed, {})).isRetentionDefault).toBe(true);
    await kv.topic(consumed.name, { maxLength: 5 }).send(1);
    expect((await call("GET", consumed.name)).body.maxLength).toBe(5);
  });

  it("stays if a sender defines it too", async ({ expect }) => {
    const consumed = createConsumedTopic();
    const limits = { retentionMs: 30 * DAY_MS };
    await storedWith(consumed, limits);
    await patterns(inOtherIsolate(env), { tenant: "test" }).topic(consumed.name, limits).send(1);
    expect(await storedWith(consumed, {})).toMatchObject(limits);
  });

  it.for([{}, { revision: 2 }])(
    "is not affected by a sender that names only partitions (%j)",
    async (revision, { expect }) => {
      const consumed = createConsumedTopic();
      const limits = { retentionMs: HOUR_MS, ...revision };
      await storedWith(consumed, limits);
      const sender = patterns(inOtherIsolate(env), { tenant: "test" });
      await sender.topic(consumed.name, { partitions: 4 }).send(1);
      expect(warningsOf(consumed)).toEqual([]);
      expect((await call("GET", consumed.name)).body.retentionMs).toBe(HOUR_MS);
      expect((await storedWith(consumed, {})).isRetentionDefault).toBe(true);
    },
  );

  it("leaves a topic from before format 22 without one, unless it was a day", async ({
    expect,
  }) => {
    const consumed = createConsumedTopic();
    const keys = topicKeys({ instance: env.INSTANCE, tenant: "test" }, consumed.name);
    for (const key of [keys.topic, keys.mark(0)])
      await redis("HSET", key, "config", "1 c3RvcmVkLWJ5LTAuMTYuMA 1767225600000 1 - -");
    const retentions: unknown[] = [];
    for (const retentionMs of [HOUR_MS, DAY_MS]) {
      await storedWith(consumed, { retentionMs });
      retentions.push((await storedWith(consumed, {})).retentionMs);
    }
    expect(retentions).toEqual([null, DAY_MS]);
  });
});

it("a removed group does not fail sends, and is not woken by them", async ({ expect }) => {
  const old = await withDelayedMessage();
  await deploy(old);
  await runOut(old);
  await old.topicIn(inOtherIsolate(env)).send("new");
  expect(await old.alarm()).toBeNull();
});

describe("a send that creates a topic", () => {
  it("is logged once if the library sends it, and nothing in the Worker knows the topic", async ({
    expect,
  }) => {
    const known = createConsumedTopic();
    const [misspelled, defined, remote] = ["s", "-defined", "-http"].map((end) => known.name + end);
    for (const name of [known.name, `${misspelled}`, `${misspelled}`]) await kv.topic(name).send(1);
    await kv.topic(`${defined}`, { retentionMs: HOUR_MS }).send(1);
    await call("POST", `${remote}/messages`, { body: { payload: 1 } });
    expect(warningsOf(known)).toEqual([
      expect.stringContaining(`"${misspelled}" (tenant "test"), which has no handler`),
    ]);
  });
});

describe("the manual's steps", () => {
  it("rename a topic, without a repeat or a warning", async ({ expect }) => {
    const old = await withDelayedMessage();
    const renamed = createConsumedTopic();
    await renamed.topic.send("new");
    await makeDelayedDue(old, "g");
    await until(async () => (await old.topic.stats()).delayed === 0 && (await isDrained(old)));
    await deploy(old);
    await runOut(old);
    await old.topic.destroy();
    await until(() => isDrained(renamed));
    expect([old.payloads(), renamed.payloads(), warningsOf(old)]).toEqual([["later"], ["new"], []]);
    await expect(old.topic.stats()).rejects.toMatchObject({ code: "no_such_topic" });
  });
});
