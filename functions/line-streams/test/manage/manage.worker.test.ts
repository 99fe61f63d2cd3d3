import { env, exports } from "cloudflare:workers";
import { describe, expect, inject, it } from "vitest";
import { monitoring } from "../../../monitoring/index.ts";
import { RetryAfterError } from "../../consumers/index.ts";
import { lineStreams } from "../../index.ts";
import { createConsumedTopic, until } from "../consumers/fixture.ts";
import { createHttpCalls } from "../http-calls.ts";

const { call, newName, topicWithGroup } = createHttpCalls(exports.default, inject("apiKey"));
const DAY_MS = 86_400_000;
const HEADERS = { "Kv-Deadline-Ms": "10000", "Content-Type": "application/json" };

/** A handler whose only message has asked for a day's delay, and that sleeps until then. */
async function sleepingHandler() {
  const consumed = createConsumedTopic({
    handle({ deliveries, payload }) {
      if (payload === "limited" && deliveries === 1) throw new RetryAfterError("Busy", "86400");
    },
    onError() {},
  });
  await consumed.topic.send("limited");
  await until(async () => (await consumed.stats()).failing === 1);
  const fallAsleep = async () => {
    await consumed.endAnnouncement();
    await until(async () => ((await consumed.alarm()) ?? Infinity) > Date.now() + DAY_MS / 2);
  };
  await fallAsleep();
  return { ...consumed, fallAsleep, group: consumed.topic.group("g") };
}

describe("a sleeping handler", () => {
  it("waits for the delay that it chose, until its message is retried now", async () => {
    const startedAtMs = Date.now();
    const { group, seen } = await sleepingHandler();
    const [message = expect.unreachable()] = (await group.inFlight()).messages;
    expect(message).toMatchObject({ deliveries: 1, lastError: "RetryAfterError: Busy" });
    expect(message.nextAttemptAt).toBeGreaterThanOrEqual(startedAtMs + DAY_MS);
    expect(await group.retryNow(message)).toEqual({ applied: true });
    await until(() => seen.length === 2);
  });

  it("is woken by a message that is delivered now", async () => {
    const { topic, payloads, fallAsleep } = await sleepingHandler();
    const sent = await topic.send("reminder", { delayMs: DAY_MS });
    await fallAsleep();
    expect(await topic.deliverNow(sent)).toEqual({ applied: true });
    await until(() => payloads().includes("reminder"));
  });

  it("has no alarm during a pause, which the metrics show until it is resumed", async () => {
    const { name, topic, group, seen, alarm, fallAsleep, expireDeliveries } =
      await sleepingHandler();
    const isShown = async () => {
      const response = await monitoring({ caller: () => ({ scopes: ["operator:read"] }) }).request(
        "/metrics",
        { headers: HEADERS },
        env,
      );
      const line = `edge_kv_group_paused{tenant="test",topic="${name}",group="g"} 1`;
      return response.ok ? (await response.text()).includes(line) : null;
    };
    await group.pause();
    await expireDeliveries();
    await topic.send("waiting");
    await fallAsleep();
    await expect.poll(alarm).toBeNull();
    await expect.poll(isShown).toBe(true);
    expect(seen).toHaveLength(1);
    await group.resume();
    await until(() => seen.length === 3);
    await expect.poll(isShown).toBe(false);
  });
});

describe("before its first message, a declared group", () => {
  it.for([
    "delayed",
    "messages",
    "groups/g/waiting",
    "groups/g/in-flight",
    "groups/g/pending",
    "groups/g/dead-letters",
  ])("has an empty %s, unlike a misspelled one", async (list) => {
    const { name } = createConsumedTopic();
    expect(Object.values((await call("GET", `${name}/${list}`)).body)).toEqual([[], null]);
    const typo = list.includes("/g/")
      ? `${name}/${list.replace("/g/", "/h/")}`
      : `${newName()}/${list}`;
    expect((await call("GET", typo)).status).toBe(404);
    expect((await call("GET", `${name}/${list}?cursor=x`)).status).toBe(400);
  });

  it("can be paused", async () => {
    const { topic, stats } = createConsumedTopic();
    await expect(topic.group("typo").pause()).rejects.toMatchObject({ code: "no_such_group" });
    expect(await topic.group("g").pause()).toEqual({ paused: true });
    expect(await stats()).toHaveProperty("pausedAt");
  });
});

it.for([
  ["POST", "groups/g/retry-now", { id: "delayed-1-0", deliveries: 1 }],
  ["POST", "groups/g/retry-now", { id: "1-0-0" }],
  ["POST", "deliver-now", { id: "1-0-0", deliverAt: 1 }],
  ["POST", "deliver-now", { id: "delayed-1-0", deliverAt: 1e13 }],
  ["POST", "deliver-now", { id: "delayed-1-0", deliverAt: 1.5 }],
  ["PUT", "groups/g/paused", { paused: "false" }],
  ["GET", "messages?since=yesterday", undefined],
  ["GET", "delayed?key=", undefined],
] as const)("%s %s rejects %j, and creates nothing", async ([method, path, body]) => {
  const { name } = createConsumedTopic();
  expect((await call(method, `${name}/${path}`, { body })).status).toBe(400);
  expect((await call("GET", name)).status).toBe(404);
});

it.for([
  ["POST", "groups/g/retry-now", ["write"], { id: "1-0-63", deliveries: 1 }],
  ["POST", "deliver-now", ["write"], { id: "delayed-1-63", deliverAt: 1 }],
  ["PUT", "groups/g/paused", ["admin"], { paused: true }],
  ["GET", "messages", ["read"], undefined],
  ["GET", "messages?key=a", ["read", "write"], undefined],
] as const)("%s %s needs %j", async ([method, path, needed, body]) => {
  const url = `/topics/${await topicWithGroup()}/${path}`;
  const all = ["read", "write", "admin"] as const;
  for (const missing of all) {
    const routes = lineStreams({
      caller: () => ({ tenant: "test", scopes: all.filter((scope) => scope !== missing) }),
    });
    const { status } = await routes.request(
      url,
      { method, headers: HEADERS, body: JSON.stringify(body) },
      env,
    );
    expect(status, missing).toBe(needed.some((scope) => scope === missing) ? 403 : 200);
  }
});
