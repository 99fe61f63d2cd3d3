/** Deployments that change the consumers, including the steps of "Rename or remove a consumer" in the manual. */
import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { beforeEach, describe, it } from "vitest";
import { StreamMonitor } from "../../../../durable-objects/line-streams/stream-monitor.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { declaredGroups } from "../../../../shared/config/consumer-groups.ts";
import { topicKeys } from "../../../../shared/protocols/line-streams/keys.ts";
import { patterns } from "../../../library/patterns.ts";
import { type ConsumedMessage, consumers, type Handlers } from "../../consumers/index.ts";
import type { ConsumerObject } from "../../consumers/schedule-wakeup.ts";
import { call, createConsumedTopic, redis, until } from "./fixture.ts";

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
  // A new deployment knows nothing of the old one's groups.
  declaredGroups.delete(name);
  consumers({ [name]: groups });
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

describe("a handler's group that is created", () => {
  async function afterDeleting(path: (name: string) => string) {
    const old = createConsumedTopic();
    await old.topic.sendAll([{ payload: 1 }, { payload: 2 }]);
    await until(async () => old.seen.length === 2 && (await isDrained(old)));
    await old.endAnnouncement();
    await until(async () => (await old.alarm()) === null);
    await call("DELETE", path(old.name));
    await old.topic.send(3);
    await until(() => old.payloads().includes(3));
    return old;
  }

  it("is logged if it will repeat the topic's messages", async ({ expect }) => {
    const old = await afterDeleting((name) => `${name}/groups/g`);
    expect(warningsOf(old)).toEqual([expect.stringContaining("already holds messages (3)")]);
  });

  it("is not logged on a new or recreated topic", async ({ expect }) => {
    expect(warningsOf(await afterDeleting((name) => name))).toEqual([]);
  });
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
  it("rename a group, and repeat only what is sent while both are declared", async ({ expect }) => {
    const handled: unknown[] = [];
    const handle = ({ payload, deliveries }: ConsumedMessage) => {
      if (payload === "retried" && deliveries === 1) throw new Error("Try again");
      handled.push(payload);
    };
    const old = createConsumedTopic({
      handle,
      retryMs: HOUR_MS,
      onError: () => handled.push("failed"),
    });
    await old.topic.sendAll([{ payload: "before" }, { payload: "retried" }]);
    await old.topic.send("later", { delayMs: HOUR_MS });
    await until(async () => handled.length === 2 && (await old.stats()).pending === 1);

    const renamed = { handle, from: "latest" } as const;
    await deploy(old, { g: handle, renamed });
    // A deployed isolate has not announced any send yet, unlike this one.
    await announce(
      old,
      "renamed",
      env.STREAM_MONITOR.getByName(`${env.INSTANCE}/test/${old.name}/renamed`),
    );
    await old.expireDeliveries();
    await old.topic.send("both");
    await until(() => isDrained(old));

    await deploy(old, { renamed });
    await old.topic.group("g").destroy();
    await makeDelayedDue(old, "renamed");
    await until(() => handled.length === 6);
    expect(handled.sort()).toEqual(["before", "both", "both", "failed", "later", "retried"]);
    expect((await old.topic.stats()).groups).toMatchObject([{ group: "renamed" }]);
  });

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

it("a second consumers() warns once about the groups that it drops, and about nothing else", ({
  expect,
}) => {
  const consumed = createConsumedTopic();
  const handle = () => {};
  consumers({ [consumed.name]: { g: handle, emails: handle } });
  consumers({ [`${consumed.name}-other`]: { billing: handle } });
  expect(warningsOf(consumed)).toEqual([]);
  for (const _reload of [1, 2]) {
    consumers({ [consumed.name]: { g: handle, emails: handle, billing: handle } });
    consumers({ [consumed.name]: { billing: handle } });
  }
  expect(warningsOf(consumed)).toEqual([expect.stringContaining("no longer run: g, emails.")]);
});
