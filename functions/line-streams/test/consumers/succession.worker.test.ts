/** What a handler inherits from those that leave the code as it appears, and what becomes of their groups. */
import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, it } from "vitest";
import { topicKeys } from "../../../../shared/protocols/line-streams/keys.ts";
import { inOtherIsolate } from "../../../../shared/testing/other-isolate.ts";
import { monitoring } from "../../../monitoring/index.ts";
import type { HandlerOptions } from "../../consumers/handler-types.ts";
import { PermanentError } from "../../consumers/index.ts";
import { call, collectLog, createConsumedTopic, redeclare, redis, until } from "./fixture.ts";

const HOUR_MS = 3_600_000;
const logged = collectLog();

type Settings = Partial<HandlerOptions<object>>;

/** An app with one topic of one partition. Its handlers record their messages, unless they are told to fail. */
function createApp(limits: { maxLength?: number } = {}) {
  const { name, topic, topicIn } = createConsumedTopic();
  const keys = topicKeys({ instance: env.INSTANCE, tenant: "test" }, name);
  const object = (group: string) =>
    env.STREAM_MONITOR.getByName(`${env.INSTANCE}/test/${name}/${group}`);
  const handled: Record<string, unknown[]> = {};
  const statsOf = async (name: string) =>
    (await topic.stats()).groups.find(({ group }) => group === name);
  let declared: string[] = [];
  const restart = () =>
    Promise.all(
      Object.keys(handled).map((group) =>
        runInDurableObject(object(group), (_, state) => state.abort()).catch(() => {}),
      ),
    );
  return {
    name,
    topic,
    keys,
    object,
    handled,
    statsOf,
    async deploy(groups: Record<string, Settings>) {
      declared = Object.keys(groups);
      const handlers = Object.entries(groups).map(([group, settings]) => {
        handled[group] ??= [];
        const handle: Settings["handle"] = ({ payload }) => handled[group]?.push(payload);
        return [group, { retryMs: HOUR_MS, onError() {}, handle, ...settings }];
      });
      const definition = handlers.length > 0 && { partitions: 1, ...limits };
      redeclare(name, { ...definition, ...Object.fromEntries(handlers) });
      await restart();
    },
    /** Sends from a new isolate, and waits until the handlers that are not paused have finished or failed. */
    async send(payload: string) {
      await topicIn(inOtherIsolate(env)).send(payload);
      await until(async () =>
        (await topic.stats()).groups
          .filter(({ group, pausedAt }) => declared.includes(group) && !pausedAt)
          .every(({ lag, pending, failing }) => lag === 0 && pending === failing),
      );
    },
    retired: (group: string) =>
      until(async () => (await call("GET", `${name}/groups/${group}`)).body.isReplaced),
    /** Waits until the object knows that it has retired, then stops it and deletes the alarm of earlier sends. */
    async sleeps(group: string) {
      await until(() =>
        runInDurableObject(object(group), async (_, { storage }) =>
          Boolean(storage.kv.get<{ isRetired?: true }>("lineage")?.isRetired),
        ),
      );
      await restart();
      await runInDurableObject(object(group), (_, { storage }) => storage.deleteAlarm());
    },
    /** Leaves an object with what 0.17.0 stored, whose last send was `agoMs` ago. */
    downgrade: (group: string, agoMs: number) =>
      runInDurableObject(object(group), async (_, { storage }) => {
        await storage.deleteAlarm();
        const of = { tenant: "test", topic: name, group };
        const state = { of, expectedUntilMs: Date.now() - agoMs, failures: 0, awaited: null };
        storage.kv.put("consumed", state);
        storage.kv.delete("lineage");
      }),
  };
}

const LATEST = { from: "latest" } as const;
const FAILING = { handle: () => Promise.reject(new Error("Not now")) };

describe("a renamed handler", () => {
  it("skips and repeats nothing, through renames and rollbacks", async ({ expect }) => {
    const app = createApp();
    for (const [index, group] of ["a", "b", "c", "b", "a"].entries()) {
      await app.deploy({ [group]: {}, other: {} });
      await app.send(`${index}`);
      await until(async () => (await app.topic.stats()).groups.length === 2);
    }
    const other = ["0", "1", "2", "3", "4"];
    expect(app.handled).toEqual({ a: ["0", "4"], b: ["1", "3"], c: ["2"], other });
    expect(logged).toEqual([]);
  });

  it("gets the retries in spite of `from`, without waiting for a send", async ({ expect }) => {
    const app = createApp();
    await app.deploy({ a: { ...LATEST, ...FAILING } });
    await app.send("failed");
    await app.deploy({ b: LATEST });
    await runDurableObjectAlarm(app.object("a"));
    await app.retired("a");
    expect((await app.topic.group("b").inFlight()).messages).toMatchObject([{ payload: "failed" }]);
  });

  it("starts at the earliest of several, and keeps a pause", async ({ expect }) => {
    const app = createApp();
    await app.deploy({ a: {}, b: {} });
    await app.send("both");
    await app.topic.group("b").pause();
    await app.send("only a");
    await app.deploy({ c: LATEST, d: LATEST });
    await app.send("new");
    await app.topic.group("d").pause();
    expect(await app.statsOf("c")).toMatchObject({ lag: 2, isPauseInherited: true });
    expect(await app.statsOf("d")).not.toHaveProperty("isPauseInherited");
    expect(logged.join()).toContain("is paused, because it has replaced a, b");
    await app.topic.group("c").resume();
    await expect.poll(() => app.handled["c"]).toEqual(["only a", "new"]);
  });

  it("raises the alert for an inherited pause, until it is paused by name", async ({ expect }) => {
    const app = createApp();
    const routes = monitoring({ caller: () => ({ scopes: ["operator:read"] }) });
    const alert = `{cause="consumer_stopped",tenant="test",topic="${app.name}",group="b"} 1`;
    const scrape = async () => (await routes.request("/metrics", {}, env)).text();
    // A scrape may probe the topic and find the pause itself, but the next few minutes' scrapes do not.
    await scrape();
    await app.deploy({ a: {} });
    await app.send("first");
    await scrape();
    await app.topic.group("a").pause();
    await app.deploy({ b: {} });
    await app.send("waits");
    await app.retired("a");
    // A deploy aborts objects, and with them a delivery of signals to the hub. Each further send reports the pause again.
    const isAlerting = async () => {
      await app.send("more");
      return (await scrape()).includes(alert);
    };
    const patience = { timeout: 60_000, interval: 500 };
    await expect.poll(isAlerting, patience).toBe(true);
    await app.topic.group("b").pause();
    await expect.poll(isAlerting, patience).toBe(false);
    expect(app.handled["b"]).toEqual([]);
  });

  it("is paused by its old name only once that is back in the code", async ({ expect }) => {
    const app = createApp();
    for (const group of ["a", "b"]) {
      await app.deploy({ [group]: {} });
      await app.send(group);
    }
    await app.retired("a");
    const old = app.topic.group("a");
    await expect(old.pause()).rejects.toMatchObject({ code: "no_such_group" });
    await expect(old.resume()).rejects.toMatchObject({ code: "no_such_group" });
    await app.deploy({ a: {} });
    await old.pause();
    await app.send("waits");
    expect(await app.statsOf("a")).toMatchObject({ lag: 1, pausedAt: expect.any(Number) });
  });

  it("gets the dead letters that are redriven under the old name", async ({ expect }) => {
    const app = createApp();
    await app.deploy({ a: { handle: () => Promise.reject(new PermanentError("No")) } });
    await app.send("dead");
    for (const group of ["b", "c"]) {
      await app.deploy({ [group]: {}, other: LATEST });
      await app.send(group);
    }
    await app.retired("a");
    expect(await app.statsOf("a")).toMatchObject({ isReplaced: true, dead: 1, lag: 0 });
    await app.topic.group("c").pause();
    await app.topic.group("a").redrive();
    expect((await app.topic.group("c").waiting()).messages).toMatchObject([{ payload: "dead" }]);
    await app.topic.group("c").resume();
    await expect.poll(() => app.handled["c"]).toEqual(["c", "dead"]);
  });

  it("leaves no group that fills the topic, also after a restore", async ({ expect }) => {
    const app = createApp({ maxLength: 2 });
    await app.deploy({ a: {} });
    await app.send("0");
    await app.deploy({ b: {} });
    await app.send("1");
    await app.retired("a");
    await app.topic.group("a").destroy();
    await call("PUT", `${app.name}/groups/a`, { body: {} });
    await app.retired("a");
    for (const payload of ["2", "3", "4"]) await app.send(payload);
    expect(app.handled["b"]).toEqual(["1", "2", "3", "4"]);
  });

  it("retires again if a restore's second PUT puts it back into use", async ({ expect }) => {
    const app = createApp({ maxLength: 2 });
    await app.deploy({ a: {} });
    await app.send("0");
    await app.deploy({ b: {} });
    await app.send("1");
    await app.retired("a");
    await app.topic.group("a").destroy();
    await call("PUT", `${app.name}/groups/a?declared=true&restore=true`, { body: {} });
    await app.retired("a");
    await app.sleeps("a");
    await call("PUT", `${app.name}/groups/a?restore=true`, { body: {} });
    await app.retired("a");
    for (const payload of ["2", "3", "4"]) await app.send(payload);
    expect(app.handled["b"]).toEqual(["1", "2", "3", "4"]);
  });

  it("makes room among the topic's groups", async ({ expect }) => {
    const app = createApp();
    await app.deploy({ a: {} });
    await app.send("a");
    await app.deploy({ b: {} });
    await app.send("b");
    await app.retired("a");
    for (let index = 0; index < 30; index += 1)
      await call("PUT", `${app.name}/groups/external-${index}`, { body: {} });
    await app.deploy({ c: {} });
    await app.send("c");
    expect(app.handled["c"]).toEqual(["c"]);
  });

  it("leaves its old group to an external consumer that defines it", async ({ expect }) => {
    const app = createApp();
    await app.deploy({ a: {} });
    await app.send("a");
    await app.deploy({ b: {} });
    await app.send("b");
    await app.retired("a");
    const poll = () =>
      call("POST", `${app.name}/groups/a/poll`, { body: { consumer: "job", max: 1, waitMs: 0 } });
    expect((await poll()).body.code).toBe("no_such_group");
    await call("PUT", `${app.name}/groups/a?ifAbsent=true`, { body: {} });
    expect((await poll()).body.messages).toMatchObject([{ payload: "b" }]);
    expect(await redis("HGET", app.keys.mark(0), "retired")).toBeNull();
  });
});

describe("a handler that was removed in an earlier deployment", () => {
  it.for([{}, { other: {} }])("is no predecessor (beside %j)", async (others, { expect }) => {
    const app = createApp();
    await app.deploy({ a: {}, ...others });
    await app.send("first");
    await app.topic.group("a").pause();
    await app.deploy(others);
    await app.send("between");
    await app.deploy({ b: LATEST, ...others });
    await app.send("last");
    expect(app.handled["b"]).toEqual(["last"]);
    expect(await app.statsOf("a")).toMatchObject({ lag: 2 });
  });

  it("keeps its backlog when it returns in place of another", async ({ expect }) => {
    const app = createApp();
    await app.deploy({ a: LATEST });
    await app.send("first");
    await app.deploy({});
    await app.send("missed");
    await app.deploy({ b: LATEST });
    await app.send("for b");
    await app.deploy({ a: LATEST });
    await app.send("last");
    expect(app.handled["a"]).toEqual(["first", "missed", "for b", "last"]);
  });
});

it("the limits in the code outlast a restore, and an operator's change outlasts a restart", async ({
  expect,
}) => {
  const app = createApp({ maxLength: 500 });
  const afterRestart = async (query: string) => {
    await call("PUT", app.name + query, { body: { maxLength: 100 } });
    await call("PUT", `${app.name}/groups/a${query}`, { body: { maxDeliveries: 3 } });
    await app.deploy({ a: {} });
    await app.send("next");
    const [topic, group] = await Promise.all(
      ["", "/groups/a"].map((end) => call("GET", app.name + end)),
    );
    return [topic?.body.maxLength, group?.body.maxDeliveries];
  };
  await app.deploy({ a: {} });
  await app.send("first");
  expect(await afterRestart("")).toEqual([100, 3]);
  expect(await afterRestart("?revision=7")).toEqual([500, 10]);
});

it("the first deployment after 0.17.0 replaces only what that still declared", async ({
  expect,
}) => {
  const app = createApp();
  await app.deploy({ left: {}, renamed: LATEST, kept: {} });
  await app.send("all");
  await app.topic.group("left").pause();
  await app.send("handled");
  await app.deploy({ left: {}, renamed: { ...LATEST, ...FAILING }, kept: {} });
  await app.send("failed");
  await app.deploy({ successor: LATEST, kept: {} });
  await app.downgrade("left", 2 * HOUR_MS);
  for (const group of ["renamed", "kept"]) await app.downgrade(group, HOUR_MS);
  await app.send("new");
  await app.retired("renamed");
  expect(app.handled).toMatchObject({
    successor: ["new"],
    kept: ["all", "handled", "failed", "new"],
  });
  expect(await app.statsOf("successor")).toMatchObject({ pending: 1 });
  expect(await app.statsOf("left")).toMatchObject({ lag: 3 });
});

describe("after the upgrade from 0.17.0", () => {
  it("a handler that was removed under it is no predecessor of a later rename", async ({
    expect,
  }) => {
    const app = createApp();
    await app.deploy({ left: {}, a: {} });
    await app.send("both");
    await app.topic.group("left").pause();
    await app.deploy({ a: {} });
    await app.downgrade("left", 2 * HOUR_MS);
    await app.downgrade("a", HOUR_MS);
    await app.send("a");
    await until(() => logged.join().includes("no longer has a handler"));
    for (const group of ["b", "c"]) {
      await app.deploy({ [group]: {} });
      await app.send(group);
      expect(await app.statsOf(group)).not.toHaveProperty("pausedAt");
      expect(app.handled[group]).toEqual([group]);
    }
  });

  it("a handler that was removed with it is no predecessor of a later rename", async ({
    expect,
  }) => {
    const app = createApp();
    await app.deploy({ removed: {}, a: {} });
    await app.send("both");
    await app.deploy({ a: {} });
    for (const group of ["removed", "a"]) await app.downgrade(group, HOUR_MS);
    await app.send("a");
    await until(() => logged.join().includes("no longer has a handler"));
    await app.deploy({ b: {} });
    await app.send("b");
    expect(app.handled["b"]).toEqual(["b"]);
  });

  /** Renames a handler that has a retry left. `downgrade` leaves the objects as they were before the upgrade. */
  async function rename(
    kept: Settings,
    downgrade: (app: ReturnType<typeof createApp>) => Promise<unknown>,
  ) {
    const app = createApp();
    await app.deploy({ a: { ...LATEST, ...FAILING }, kept });
    await app.send("failed");
    await app.deploy({ b: LATEST, kept });
    await app.downgrade("a", HOUR_MS);
    await downgrade(app);
    await app.send("new");
    return app;
  }

  it("a rename skips nothing if another handler has had a dead letter since the last send", async ({
    expect,
  }) => {
    const app = await rename({ alertOnDeadLetters: true }, (app) => app.downgrade("kept", 60_000));
    expect(await app.statsOf("b")).toMatchObject({ pending: 1 });
    await app.retired("a");
  });

  it("a rename skips nothing if a sender had it before the objects", async ({ expect }) => {
    const app = await rename({}, (app) =>
      Promise.all(["b", "kept"].map((group) => app.downgrade(group, 1_000))),
    );
    expect(await app.statsOf("b")).toMatchObject({ pending: 1 });
    await app.retired("a");
  });
});
