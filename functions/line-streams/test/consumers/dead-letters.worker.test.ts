import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { monitoring } from "../../../monitoring/index.ts";
import type { HandlerOptions } from "../../consumers/handler-types.ts";
import { type ConsumedDeadLetter, consumers, PermanentError } from "../../consumers/index.ts";
import { call, createConsumedTopic, gate, until } from "./fixture.ts";

let logged: string[];
beforeEach(() => {
  logged = [];
  for (const level of ["error", "warn"] as const) {
    spyOnLog(level).mockImplementation((line) => logged.push(`${level} ${line}`));
  }
});
afterEach(() => void vi.restoreAllMocks());

const hang = () => new Promise(() => {});
const fail = () => Promise.reject(new Error("no stock"));

/** A group whose messages fail for good, and the calls of its hook. */
function failing({ onDeadLetter, ...options }: Partial<HandlerOptions<object>> = {}) {
  const letters: ConsumedDeadLetter[] = [];
  const group = createConsumedTopic({
    maxDeliveries: 1,
    handle: fail,
    ...options,
    onDeadLetter: (letter, ...rest) => letters.push(letter) && onDeadLetter?.(letter, ...rest),
  });
  const query = (text: string) =>
    runInDurableObject(group.object(), (_, { storage }) => storage.sql.exec(text).toArray());
  return {
    ...group,
    letters,
    isDone: async () => (await query("SELECT id FROM dead_letter_calls")).length === 0,
    crash: () => runInDurableObject(group.object(), (_, state) => state.abort()).catch(() => {}),
    async skipDelay() {
      await query("UPDATE dead_letter_calls SET dueAtMs = 1");
      await runDurableObjectAlarm(group.object());
    },
    levels: (text: string) =>
      logged.flatMap((line) =>
        line.includes(group.name) && line.includes(text) ? line.split(" ", 1) : [],
      ),
  };
}

/** Lets the first permanent `nack` reach Redis, and replaces its response. */
function interceptNack(respond: () => Promise<unknown>) {
  const original = globalThis.fetch;
  const nack = { wasApplied: false };
  vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
    const response = await original(url, init);
    if (nack.wasApplied || !String(init?.body).includes('"permanent"')) return response;
    if ((await response.clone().text()).includes("NOSCRIPT")) return response;
    nack.wasApplied = true;
    await respond();
    return response;
  });
  return nack;
}

const routes = monitoring({ caller: () => ({ scopes: ["operator:read"] }) });
async function isAlerting(topic: string): Promise<boolean> {
  const response = await routes.request(
    "/metrics",
    { headers: { "Kv-Deadline-Ms": "10000" } },
    env,
  );
  const text = await response.text();
  if (!response.ok) return await isAlerting(topic);
  return text.includes(`{cause="dead_letters",tenant="test",topic="${topic}",group="g"} 1`);
}

describe("onDeadLetter", () => {
  const permanent = { maxDeliveries: 5, handle: () => Promise.reject(new PermanentError("no")) };

  it("is called once after the last delivery, the only one to log an error", async ({ expect }) => {
    const onDeadLetter = vi.fn((_letter, bindings: object) => "STREAM_MONITOR" in bindings);
    const group = failing({ maxDeliveries: 3, onDeadLetter });
    const { id } = await group.topic.send({ order: 7 }, { key: "ann" });
    await until(() => group.letters.length > 0 && group.isDone());
    await group.endAnnouncement();
    await until(async () => (await group.alarm()) === null);
    const message = { id, key: "ann", tenant: "test", payload: { order: 7 } };
    expect(group.letters).toMatchObject([
      { ...message, deliveries: 3, lastError: "Error: no stock" },
    ]);
    expect(onDeadLetter).toHaveReturnedWith(true);
    expect(group.levels("has failed")).toEqual(["warn", "warn", "error"]);
  });

  it("is called, and the alert fires, if a crash ends the last delivery", async ({ expect }) => {
    const group = failing({ handle: hang, alertOnDeadLetters: true });
    await group.topic.send(1);
    await until(() => group.seen.length > 0);
    expect(await isAlerting(group.name)).toBe(false);
    await group.crash();
    await group.expireDeliveries();
    await runDurableObjectAlarm(group.object());
    await until(() => group.letters.length > 0);
    // If the crash also cancels the flush of the metrics, the alert waits for the extra fetch after 20 seconds.
    await vi.waitUntil(() => isAlerting(group.name), 90_000);
    expect(group.letters.map(({ payload, lastError }) => [payload, lastError])).toEqual([
      [1, undefined],
    ]);
  });

  it("is called if the response to the nack is lost", async ({ expect }) => {
    const nack = interceptNack(() => Promise.reject(new Error("Network connection lost.")));
    const { topic, letters } = failing(permanent);
    await topic.send(1);
    await until(() => nack.wasApplied && letters.length > 0);
    expect(letters).toMatchObject([{ permanent: true, deliveries: 1 }]);
  });

  it("is called after a crash during the nack, and again after one during the call", async () => {
    const nack = interceptNack(hang);
    const { topic, letters, crash, skipDelay } = failing({ ...permanent, onDeadLetter: hang });
    await topic.send(1);
    await until(() => nack.wasApplied);
    for (const calls of [1, 2]) {
      await crash();
      await skipDelay();
      await until(() => letters.length >= calls);
    }
  });

  it("is retried by itself, ten times at most, and leaves the dead letter", async ({ expect }) => {
    const { topic, letters, levels, skipDelay, isDone, stats } = failing({ onDeadLetter: fail });
    await topic.send(1);
    await until(() => letters.length >= 2);
    await until(() => skipDelay().then(() => levels("onDeadLetter").includes("error")));
    expect(levels("onDeadLetter")).toEqual([...Array(9).fill("warn"), "error"]);
    expect([await isDone(), (await stats()).dead]).toEqual([true, 1]);
  });

  it("is aborted after timeoutMs", async () => {
    const { topic, levels } = failing({ timeoutMs: 20, onDeadLetter: hang });
    await topic.send(1);
    await until(() => levels("onDeadLetter").length > 0);
  });

  it("holds up no message, and skips a dead letter that was discarded", async ({ expect }) => {
    const { open, pass } = gate();
    const { topic, letters, stats, isDone } = failing({ parallel: 1, onDeadLetter: pass });
    await topic.send(1);
    await until(() => letters.length > 0);
    const { id } = await topic.send(2);
    await topic.send(3);
    await until(async () => (await stats()).dead === 3);
    await topic.group("g").discard({ ids: [id] });
    open();
    await until(isDone);
    expect(letters.map(({ payload }) => payload)).toEqual([1, 3]);
  });

  it("hands its place to a waiting message without waiting for an alarm", async () => {
    const { open, pass } = gate();
    const { topic, letters, seen, object, alarm } = failing({
      parallel: 5,
      handle: ({ payload }) => (payload === "bad" ? fail() : hang()),
      onDeadLetter: pass,
    });
    await topic.send("bad");
    await until(() => letters.length > 0);
    for (const n of [1, 2, 3, 4, 5]) await topic.send(n);
    await until(async () => seen.length === 5 && Number(await alarm()) > Date.now() + 2_000);
    await runInDurableObject(object(), (_, { storage }) => storage.deleteAlarm());
    open();
    await until(() => seen.length === 6);
  });

  it("is called by an object that has only the state of 0.4.0 (format 11)", async () => {
    const { name, topic, letters, object, crash, isDone } = failing();
    await topic.send(1);
    await until(() => letters.length > 0 && isDone());
    await runInDurableObject(object(), (_, { storage }) => {
      const of = { tenant: "test", topic: name, group: "g" };
      storage.kv.put("consumed", { of, expectedUntilMs: 0, failures: 0 });
      storage.sql.exec("DROP TABLE dead_letter_calls");
      return storage.sync();
    });
    await crash();
    await topic.send(2);
    await until(() => letters.some(({ payload }) => payload === 2));
  });

  it("must be a function", ({ expect }) => {
    const g = Object({ handle() {}, onDeadLetter: "alert" });
    expect(() => consumers({ t: { g } })).toThrow("onDeadLetter must be a function");
  });
});

describe("alertOnDeadLetters", () => {
  it.for(["discard", "redrive", "delete"])("fires until a %s", async (action, { expect }) => {
    const handle = vi.fn().mockImplementationOnce(fail);
    const { name, topic } = createConsumedTopic({
      maxDeliveries: 1,
      alertOnDeadLetters: true,
      handle,
    });
    const other = failing();
    await other.topic.send(1);
    await until(() => other.letters.length > 0);
    await topic.send(1);
    await until(() => isAlerting(name));
    expect(await isAlerting(other.name)).toBe(false);
    if (action === "discard") await topic.group("g").discard({ all: true });
    else if (action === "redrive") await topic.group("g").redrive();
    else await call("DELETE", name);
    await until(async () => !(await isAlerting(name)));
  });
});
