/** A real workerd, killed while it delivers. `MESSAGES=10000 npm test -- consumers/runtime` also measures, which takes minutes. */
import { createHash, createHmac } from "node:crypto";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, it, vi } from "vitest";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";
import { commandsSoFar } from "../../../../local/testing/stores/store-costs.ts";
import { startTestRedis, type TestRedis } from "../../../../local/testing/stores/stores.ts";
import { useTempDir } from "../../../../local/testing/temp-dir.ts";

const IS_MEASURING = process.env["MESSAGES"] !== undefined;
const MESSAGES = Number(process.env["MESSAGES"] ?? 100);
const KILLS = IS_MEASURING ? 3 : 1;
const KEYS = 20;
const HOUR_MS = 3_600_000;
/** Consecutive messages share a key, so that several messages of a key are available at once. */
const keyOf = (n: number) => Math.floor(n / 5) % KEYS;
const SIGNING_KEY = Buffer.alloc(32, 250);
const GROUPS = ["any", "ordered"] as const;
const PATIENT = { timeout: 50_000 + 50 * MESSAGES, interval: 20 };

interface Call {
  readonly group: (typeof GROUPS)[number];
  readonly key: string;
  readonly n: number;
}

const done: Call[] = [];
let calls = 0;
let answer: (call: Call) => Promise<boolean> | boolean = () => true;
const posts: {
  readonly url: unknown;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}[] = [];
/** Recorded by the receivers that are busy or gone. */
const received: unknown[] = [];
const rejectedIds: unknown[] = [];
let goneStatus = 410;
const server = createServer(async (request, response) => {
  const { url, headers } = request;
  if (url === "/busy" || url === "/gone") {
    received.push(await json(request));
    const status = url === "/busy" ? 429 : goneStatus;
    return void response.writeHead(status, { "retry-after": "600" }).end();
  }
  if (url === "/hangs") return;
  if (url === "/rejects") {
    rejectedIds.push(headers["webhook-id"]);
    return void response.writeHead(422, { "Kv-Permanent-Failure": "true" }).end();
  }
  if (url !== "/") {
    const status = [307, 500][posts.push({ url, headers, body: await text(request) }) - 1] ?? 204;
    return void response.writeHead(status, { location: "/elsewhere" }).end();
  }
  const call = (await json(request).catch(() => null)) as Call | null;
  calls += 1;
  const isDone = call !== null && (await answer(call));
  if (isDone) done.push(call);
  response.writeHead(isDone ? 200 : 500).end();
});

let redis: TestRedis;
const folder = useTempDir();
let code: string;
let worker: Miniflare;

async function start(revision = 1): Promise<void> {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const secret = `whsec_${SIGNING_KEY.toString("base64")}`;
  const hashOf = (key: string) => createHash("sha256").update(key).digest("hex");
  const app = {
    ...moduleWorker(code),
    bindings: {
      INSTANCE: "main",
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
      TEST_URL: url,
      API_KEYS: ["ann", "bob"].map((id) => ({
        id,
        tenant: id,
        sha256: hashOf(id),
        scopes: ["read", "write"],
      })),
      WEBHOOKS: [
        { tenant: "ann", topic: "paid", group: "shop", url: `${url}/hook`, secret, retryMs: 1 },
        {
          tenant: "ann",
          topic: "rejects",
          group: "shop",
          url: `${url}/rejects`,
          secret,
          retentionMs: 60_000,
        },
        {
          tenant: "ann",
          topic: "hangs",
          group: "shop",
          url: `${url}/hangs`,
          secret,
          timeoutMs: 50,
          maxDeliveries: 1,
        },
        ...["busy", "gone"].map((topic) => ({
          tenant: "ann",
          topic,
          group: "shop",
          url: `${url}/${topic}`,
          secret,
          retryMs: 1,
          revision,
        })),
      ],
    },
    durableObjects: { OBJECTS: { className: "StreamMonitor", useSQLite: true } },
  };
  worker = startMiniflare([app], { ...QUIET, resourcePersistencePath: folder });
  await worker.ready;
}

beforeAll(async () => {
  code = await bundleSource('export { app as default, StreamMonitor } from "./app.ts";', {
    dir: import.meta.dirname,
  });
  redis = await startTestRedis();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  await start();
});

afterAll(async () => {
  await worker?.dispose();
  server.closeAllConnections();
  server.close();
  await redis?.stop();
});

async function send(numbers: readonly number[]): Promise<void> {
  const body = JSON.stringify(numbers.map((n) => ({ key: `key-${keyOf(n)}`, payload: n })));
  const response = await worker.dispatchFetch("http://app/", { method: "POST", body });
  const reply = await response.text();
  if (!response.ok) throw new Error(reply);
}

const numbersOf = (group: string) => done.filter((call) => call.group === group).map(({ n }) => n);

async function commands(): Promise<number> {
  const direct = new Redis({ port: redis.port });
  return await commandsSoFar(direct).finally(() => direct.disconnect());
}

async function measure(): Promise<void> {
  answer = () => true;
  const waitsMs: number[] = [];
  const before = await commands();
  for (let n = 0; n < 100; n += 1) {
    // After 12 s the objects have been evicted.
    await sleep(n % 25 === 24 ? 12_000 : 200);
    const sentAtMs = performance.now();
    answer = () => waitsMs.push(performance.now() - sentAtMs) > 0;
    await send([-1]);
    await vi.waitUntil(() => waitsMs.length === 2 * n + 2, PATIENT);
  }
  waitsMs.sort((a, b) => a - b);
  const [median, longest] = [waitsMs[100], waitsMs.at(-1)];
  console.log("idle consumers", { median, longest, commands: ((await commands()) - before) / 100 });
  const objects = ["", ...GROUPS.map((group) => `/${group}`)];
  const alarmOf = async (name: string) =>
    (await worker.dispatchFetch(`http://app/main/main/orders${name}`)).json();
  const lastAtMs = performance.now();
  // The topic's object keeps an alarm for the day on which its messages expire.
  const isQuiet = async () =>
    (await Promise.all(objects.map(alarmOf))).every(
      (at) => !at || Number(at) > Date.now() + HOUR_MS,
    );
  // An object also reports no alarm while its alarm is running, so check twice.
  const sleeps = async () => (await isQuiet()) && (await sleep(2_000).then(isQuiet));
  await vi.waitUntil(sleeps, { timeout: 200_000, interval: 1_000 });
  const afterMs = performance.now() - lastAtMs;
  await sleep(1_000);
  const atRest = await commands();
  await sleep(60_000);
  const inAMinute = (await commands()) - atRest;
  console.log("at rest", { afterMs, inAMinute, isQuiet: await isQuiet() });
}

describe("consumers in a Worker that fails in one call of ten", () => {
  it("process every message, in order if the group is ordered, and resume by themselves after a kill", {
    timeout: 600_000 + PATIENT.timeout,
  }, async ({ expect }) => {
    const all = Array.from({ length: MESSAGES }, (_, n) => n);
    const startedAtMs = performance.now();
    // From this point on calls hang, so that the runtime is killed while it holds messages.
    let doneMax = (2 * MESSAGES) / (KILLS + 1);
    let hanging = 0;
    answer = () => {
      if (done.length < doneMax) return calls % 10 !== 0;
      hanging += 1;
      return new Promise(() => {});
    };
    for (let at = 0; at < MESSAGES; at += 100) await send(all.slice(at, at + 100));
    for (let kill = 1; kill <= KILLS; kill += 1) {
      await vi.waitUntil(() => hanging > 0, PATIENT);
      // Miniflare ends workerd with SIGKILL.
      await worker.dispose();
      doneMax = kill === KILLS ? Infinity : (2 * MESSAGES * (kill + 1)) / (KILLS + 1);
      hanging = 0;
      await start();
    }
    const isAllDone = () => GROUPS.every((group) => new Set(numbersOf(group)).size === MESSAGES);
    await vi.waitUntil(isAllDone, PATIENT);
    for (let key = 0; key < KEYS; key += 1) {
      // A message whose acknowledgement was cut off is processed again, before the next message of its key.
      const seen = numbersOf("ordered").filter((n) => keyOf(n) === key);
      expect(seen).toEqual(seen.toSorted((a, b) => a - b));
    }
    if (!IS_MEASURING) return;
    const [tookMs, twice] = [performance.now() - startedAtMs, done.length - 2 * MESSAGES];
    console.log("backlog", { tookMs, calls, twice, commands: (await commands()) / MESSAGES });
    await measure();
  });
});

const callTopic = (key: string, path: string, body?: string) =>
  worker.dispatchFetch(`http://app/topics/${path}`, {
    headers: {
      authorization: `Bearer ${key}`,
      "content-type": "application/json",
      "kv-deadline-ms": "10000",
    },
    ...(body !== undefined && { method: "POST", body }),
  });
const groupOf = async (topic: string) =>
  Object(await (await callTopic("ann", `${topic}/stats`)).json()).groups[0];
const webhookAlarm = async (topic: string) =>
  Number(await (await worker.dispatchFetch(`http://app/main/ann/${topic}/shop`)).json());

describe("a webhook", () => {
  it("gets its tenant's message, signed, until it responds with 2xx; a redirect is not followed", async ({
    expect,
  }) => {
    await callTopic("bob", "paid/messages", '{"payload":"of another tenant"}');
    await callTopic("ann", "paid/messages", '{"key":"ada","payload":12345678901234567890}');
    await vi.waitUntil(() => posts.length >= 3, PATIENT);
    await vi.waitUntil(async () => (await groupOf("paid")).pending === 0, PATIENT);
    expect(posts.map(({ url }) => url)).toEqual(["/hook", "/hook", "/hook"]);
    for (const [at, { headers, body }] of posts.entries()) {
      const signed = `${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`;
      const signature = createHmac("sha256", SIGNING_KEY).update(signed).digest("base64");
      expect(headers["webhook-signature"]).toBe(`v1,${signature}`);
      expect(headers["webhook-id"]).toBe(posts[0]?.headers["webhook-id"]);
      expect(Number(headers["webhook-timestamp"])).toBeCloseTo(Date.now() / 1_000, -3);
      expect(JSON.parse(body)).toMatchObject({ topic: "paid", key: "ada", deliveries: at + 1 });
      expect(body).toContain('"payload":12345678901234567890}');
      expect(headers).toMatchObject({ "user-agent": "edge-kv-patterns-webhooks/1", accept: "*/*" });
    }
  });

  it("can fail permanently or time out, and defines its topic", async ({ expect }) => {
    const read = async (path: string) => Object(await (await callTopic("ann", path)).json());
    const letterOf = async (topic: string) => {
      await callTopic("ann", `${topic}/messages`, '{"payload":1}');
      await vi.waitUntil(async () => (await groupOf(topic)).dead === 1, PATIENT);
      return (await read(`${topic}/groups/shop/dead-letters`)).deadLetters[0];
    };
    expect(await letterOf("rejects")).toMatchObject({
      deliveries: 1,
      permanent: true,
      lastError: expect.stringContaining("422"),
    });
    expect((await letterOf("hangs")).lastError).toContain("within 50 ms");
    expect(await read("rejects")).toMatchObject({ retentionMs: 60_000 });
  });

  it("keeps each message's webhook-id through its redrives", async ({ expect }) => {
    const fails = (count: number) =>
      vi.waitUntil(async () => (await groupOf("rejects")).dead === count, PATIENT);
    for (const payload of [2, 3])
      await callTopic("ann", "rejects/messages", `{"payload":${payload}}`);
    await vi.waitUntil(async () => {
      const { lag, pending } = await groupOf("rejects");
      return lag + pending === 0;
    }, PATIENT);
    const ids = rejectedIds.splice(0).toSorted();
    expect(new Set(ids).size).toBe(Math.max(2, ids.length));
    for (const _redrive of [1, 2]) {
      await callTopic("ann", "rejects/groups/shop/dead-letters/redrive", "{}");
      await fails(ids.length);
      expect(rejectedIds.splice(0).toSorted()).toEqual(ids);
    }
  });

  it("gets no message at all until its Retry-After has passed", async ({ expect }) => {
    const resumesAtMs = Date.now() + 600_000;
    for (const payload of [1, 2]) {
      await callTopic("ann", "busy/messages", JSON.stringify({ payload }));
      await vi.waitUntil(async () => (await webhookAlarm("busy")) >= resumesAtMs, PATIENT);
    }
    expect(received.splice(0)).toMatchObject([{ payload: 1 }]);
    expect(await groupOf("busy")).toMatchObject({ pending: 1, lag: 1 });
    const direct = new Redis({ port: redis.port });
    const [due = ""] = await direct.keys("*busy*:due:*");
    const [, dueAtMs] = await direct.zrange(due, "0", "0", "WITHSCORES");
    direct.disconnect();
    expect(Number(dueAtMs)).toBeGreaterThanOrEqual(resumesAtMs);
  });

  it("is disabled by 410, and gets all its messages once its revision is raised", async ({
    expect,
  }) => {
    const sendGone = (payload: number) =>
      callTopic("ann", "gone/messages", JSON.stringify({ key: "ada", payload }));
    const isAsleep = async () => received.length > 0 && (await webhookAlarm("gone")) === 0;
    for (const payload of [1, 2]) {
      await sendGone(payload);
      await vi.waitUntil(isAsleep, PATIENT);
    }
    expect(received.splice(0)).toMatchObject([{ payload: 1 }]);
    goneStatus = 204;
    await worker.dispose();
    await start(2);
    await sendGone(3);
    await vi.waitUntil(() => received.length === 3, PATIENT);
    expect(received).toMatchObject(Array(3).fill({ deliveries: 1 }));
  });
});
