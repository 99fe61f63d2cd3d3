import { env } from "cloudflare:workers";
import { afterEach, describe, it, vi } from "vitest";
import { claimLinesAbout } from "../../../../local/testing/spy-on-log.ts";
import { KvError } from "../../../../shared/client/problem.ts";
import { patterns } from "../../../library/patterns.ts";
import { consumers, PermanentError } from "../../consumers/index.ts";
import { call, collectLog, createConsumedTopic, gate, redis, until } from "./fixture.ts";

const logged = collectLog();
afterEach(() => void vi.restoreAllMocks());

describe("a handler in `consumers`", () => {
  it("leaves its error in the dead letter, and in the log", async ({ expect }) => {
    const cause = new TypeError("no mailbox\n    at secret");
    const handle = () => Promise.reject(new PermanentError("secret", { cause }));
    const { topic, seen, stats } = createConsumedTopic({ handle });
    await topic.send(1);
    await until(async () => (await stats()).dead === 1 && logged.length === 2);
    expect((await topic.group("g").deadLetters()).deadLetters).toMatchObject([
      { lastError: `PermanentError: secret, caused by ${cause}`, permanent: true },
    ]);
    expect(seen).toHaveLength(1);
    expect(logged.join()).toMatch(/became a dead letter.*has failed.*PermanentError: secret/s);
    for (const line of logged) expect(line).toContain('.g (tenant "test"): message');
  });

  it("has failed if it returns a failed response, alone or among others", async ({ expect }) => {
    const respond = (status: number) => new Response("body", { status });
    const results = [respond(500), [respond(200), respond(404)], respond(201)];
    for (const timeoutMs of [undefined, 60_000]) {
      const { topic, seen, stats } = createConsumedTopic({
        timeoutMs,
        handle: ({ deliveries }) => results[deliveries - 1],
      });
      await topic.send(1);
      await until(async () => seen.length > 0 && (await stats()).pending === 0);
      expect(seen).toHaveLength(3);
    }
    expect(logged.join()).toContain("returned a response with status 404");
  });

  it("has failed if it returns failed work, and so have its hooks", async ({ expect }) => {
    const fail = (text: string) => Promise.reject(new Error(text));
    const { topic } = createConsumedTopic({
      maxDeliveries: 1,
      handle: () => [fail("no mailbox")],
      onError: () => [fail("no tracker")],
      onDeadLetter: () => Promise.allSettled([fail("no database")]),
    });
    await topic.send(1);
    await until(() => logged.some((line) => /onDeadLetter has failed.*no database/s.test(line)));
    expect(logged.join()).toMatch(/onError has thrown too.*no tracker/s);
    const { deadLetters } = await topic.group("g").deadLetters();
    expect(deadLetters).toMatchObject([{ lastError: "Error: no mailbox" }]);
    await topic.group("g").discard({ all: true });
  });

  it("is aborted after `timeoutMs`, which frees its slot and its key", async ({ expect }) => {
    const signals: AbortSignal[] = [];
    const errors: unknown[] = [];
    const { topic, stats } = createConsumedTopic({
      timeoutMs: 20.5,
      parallel: 1,
      perKey: 1,
      maxDeliveries: 2,
      handle: (_message, _env, signal) => new Promise(() => signals.push(signal)),
      onError: (error) => errors.push(error),
    });
    await topic.send(1, { key: "ada" });
    await until(async () => (await stats()).dead === 1 && errors.length === 2);
    expect(errors).toMatchObject(Array(2).fill({ name: "TimeoutError" }));
    expect(signals).toHaveLength(2);
    const [letter] = (await topic.group("g").deadLetters()).deadLetters;
    expect(letter?.lastError).toContain("timeoutMs (21 ms)");
  });

  it("waits out an outage that caused its error before the last delivery", async ({ expect }) => {
    const problem = { code: "postgres_unavailable", detail: "", status: 503, retryable: true };
    const cause = new KvError({ ...problem, storeDown: true });
    const onError = vi.fn();
    const handle = () => Promise.reject(new Error("Cannot save", { cause }));
    const { topic, groupKeys } = createConsumedTopic({ maxDeliveries: 2, handle, onError });
    const sentAtMs = Date.now();
    const { partition } = await topic.send(1);
    await until(() => onError.mock.calls.length > 0);
    const [, dueAtMs] = Object(await redis("ZRANGE", groupKeys.due(partition), 0, 0, "WITHSCORES"));
    expect(Number(dueAtMs)).toBeGreaterThan(sentAtMs + 20_000);
    expect(Number(dueAtMs)).toBeLessThan(Date.now() + 21_000);
  });

  it("that hangs without `timeoutMs` is logged", async () => {
    const { open, pass } = gate();
    const { topic } = createConsumedTopic({ visibilityMs: 1_000, handle: pass });
    await topic.send(1);
    await until(() => logged.join().includes("may be hanging"));
    open();
  });
});

describe("a topic's definition in `consumers`", () => {
  const kv = patterns(env, { tenant: "test" });

  it("is stored before the first send", async ({ expect }) => {
    const name = `defined-${crypto.randomUUID()}`;
    const definition = { retentionMs: 60_000, partitions: 2 };
    consumers({ [name]: { ...definition, revision: 3, g() {} } });
    await kv.topic(name).send(1);
    expect((await call("GET", name)).body).toMatchObject({ ...definition, definitionRevision: 3 });
  });

  it.for<[string, (name: string) => Promise<unknown>]>([
    ["a send", (name) => kv.topic(name).send(2)],
    ["a delayed send", (name) => kv.topic(name).send(2, { delayMs: 3_600_000 })],
    ["a send that declares only limits", (name) => kv.topic(name, { maxLength: 9 }).send(2)],
    ["a new group", (name) => call("PUT", `${name}/groups/other`, { body: {} })],
    ["a PUT without partitions", (name) => call("PUT", name, { body: {} })],
  ])("keeps its partitions if %s follows destroy", async ([, recreate], { expect }) => {
    const name = `defined-${crypto.randomUUID()}`;
    claimLinesAbout(name);
    consumers({ [name]: { partitions: 1, g() {} } });
    await kv.topic(name).send(1);
    await kv.topic(name).destroy();
    await recreate(name);
    expect((await call("GET", name)).body).toMatchObject({ partitions: 1 });
  });

  it("keeps its partitions while WEBHOOKS is malformed", async ({ expect }) => {
    const name = `defined-${crypto.randomUUID()}`;
    consumers({ [name]: { partitions: 1, g() {} } });
    const broken = patterns({ ...env, WEBHOOKS: "[" }, { tenant: "test" });
    await broken.request("PUT /line-streams/topics/{topic}", { path: { topic: name }, body: {} });
    expect((await call("GET", name)).body).toMatchObject({ partitions: 1 });
  });

  it("is not stopped by a malformed webhook of another topic", async ({ expect }) => {
    const [name, other] = [`defined-${crypto.randomUUID()}`, `other-${crypto.randomUUID()}`];
    consumers({ [name]: { g() {} } });
    const WEBHOOKS = JSON.stringify([{ tenant: "test", topic: other, group: "g" }]);
    const partly = patterns({ ...env, WEBHOOKS }, { tenant: "test" });
    await expect(partly.topic(other).send(1)).rejects.toMatchObject({ code: "not_configured" });
    await partly.topic(name).send(1);
    expect((await call("GET", name)).status).toBe(200);
  });

  it("keeps the partitions of a webhook, for its tenant only", async ({ expect }) => {
    const topic = `defined-${crypto.randomUUID()}`;
    const webhook = { tenant: "test", topic, group: "g", partitions: 2 };
    const WEBHOOKS = JSON.stringify([
      { ...webhook, url: "http://localhost/unused", secret: `whsec_${"A".repeat(44)}` },
    ]);
    const partitionsFor = async (tenant: string) => {
      const created = patterns({ ...env, WEBHOOKS }, { tenant }).topic(topic, { maxLength: 9 });
      await created.group("other", {}).waiting();
      return (await created.stats()).partitions.length;
    };
    expect([await partitionsFor("test"), await partitionsFor("other")]).toEqual([2, 4]);
  });

  it("sets the limits of an existing topic with a different number of partitions", async ({
    expect,
  }) => {
    const name = `defined-${crypto.randomUUID()}`;
    claimLinesAbout(name);
    await kv.topic(name).send(1);
    consumers({ [name]: { retentionMs: 60_000, partitions: 2, g: ({ id }) => id } });
    await kv.topic(name).send(2);
    expect((await call("GET", name)).body).toMatchObject({ retentionMs: 60_000, partitions: 4 });
    expect(logged.join()).toContain("partitions: 2 does not apply");
  });

  it("is rejected where it would have no effect, but a group may have a setting's name", ({
    expect,
  }) => {
    expect(() => consumers({ t: { retentionMs: 1 } })).toThrow("no consumer");
    expect(() => consumers({ t: { retention: 1, g() {} } })).toThrow("A topic's settings are");
    expect(() => consumers({ t: { g: Object({ retentionMs: 1, handle() {} }) } })).toThrow(
      "belong to the topic",
    );
    expect(() => consumers({ t: { revision() {} } })).not.toThrow();
  });
});
