/**
 * @module
 * One tenant sends requests that are expensive to read. The work stays bounded, and another tenant is served meanwhile.
 */
import { env } from "cloudflare:workers";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { MemoryBudget, type MemoryClaim } from "../../../shared/kernel/memory-budget.ts";
import { createTestService, withOwnHub } from "./app-fixture.ts";
import { stalledBody } from "./stalled-body.ts";

const [NOISY, QUIET] = [`noisy-${crypto.randomUUID()}`, `quiet-${crypto.randomUUID()}`];
const keys = [NOISY, QUIET].map((tenant) => ({
  id: tenant.slice(0, 5),
  sha256: bytesToHex(sha256(utf8ToBytes(tenant))),
  tenant,
  scopes: ["read", "write", "operator:read"],
}));
const { call } = createTestService({
  env: withOwnHub(env),
  key: NOISY,
  bindings: { API_KEYS: JSON.stringify(keys) },
});

const TOPIC = "/line-streams/topics/orders/messages";
const BOARD = "/leaderboard/boards/arena";
const STORE = "/bloom-sstable/stores/carts";

function send(route: string, body: BodyInit | null, key = NOISY) {
  const [method = "", path = ""] = route.split(" ");
  const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };
  return call(path, { method, headers, body });
}

/** The largest batches take seconds of CPU time, which can exceed any usual deadline on a busy machine. */
function sendLargeBatch(body: string) {
  const headers = { "Content-Type": "application/json" };
  return call(TOPIC, { method: "POST", headers, body, deadlineMs: 50_000 });
}

const repeated = (json: string, count: number) => `[${`${json},`.repeat(count - 1)}${json}]`;
const batchOf = (payload: string, count = 100) =>
  `{"messages":${repeated(`{"payload":${payload}}`, count)}}`;

/** Makes the other tenant's calls, the last of which is a large request. */
async function quietWork() {
  const value = JSON.stringify("v".repeat(20_000));
  const answers = [
    await send(`PUT ${STORE}/keys/ann`, value, QUIET),
    await send(`GET ${STORE}/keys/ann`, null, QUIET),
    await send(`POST ${TOPIC}`, batchOf(value, 25), QUIET),
  ];
  return answers.map((answer) => (answer.status < 300 ? "served" : answer.code));
}
const SERVED = ["served", "served", "served"];

/** An upload that has been idle for half a second is evicted first, so a slow machine would change how many are. */
function freezeBudgetClock() {
  const { resize } = MemoryBudget.prototype;
  const nowMs = Date.now();
  function resizeAtStart(this: MemoryBudget, claim: MemoryClaim, bytes: number) {
    return resize.call(this, claim, bytes, nowMs);
  }
  vi.spyOn(MemoryBudget.prototype, "resize").mockImplementation(resizeAtStart);
}

beforeEach(() => {
  spyOnLog("error");
});
afterEach(() => vi.restoreAllMocks());

describe("another tenant is served", () => {
  it("beside cookies full of spaces", async ({ expect }) => {
    const headers = { Cookie: `__Host-sid=a${" ".repeat(60_000)}b`, Authorization: "" };
    const visits = Array.from({ length: 50 }, () => call("/session-store/sessions", { headers }));
    expect(await quietWork()).toEqual(SERVED);
    for (const { status } of await Promise.all(visits)) expect(status).toBe(401);
  });

  it("beside large dead letters", async ({ expect }) => {
    spyOnLog("warn");
    const group = "/line-streams/topics/letters/groups/g";
    await send(`PUT ${group}`, "{}");
    await send(
      "POST /line-streams/topics/letters/messages",
      batchOf(`"${"x".repeat(60_000)}"`, 50),
    );
    const polled = await send(`POST ${group}/poll`, '{"consumer":"c","max":50,"waitMs":0}');
    const receipts = JSON.parse(polled.text).messages.map(
      ({ receipt }: { receipt: string }) => receipt,
    );
    const nack = send(`POST ${group}/nack`, JSON.stringify({ receipts, permanent: true }));
    expect(await quietWork()).toEqual(SERVED);
    expect(JSON.parse((await nack).text).results).toMatchObject(Array(50).fill({ dead: true }));
  });

  it("beside two batches of small arrays, which are served too", async ({ expect }) => {
    const batch = batchOf(repeated("[1]", 16_000));
    const batches = [sendLargeBatch(batch), sendLargeBatch(batch)];
    expect(await quietWork()).toEqual(SERVED);
    expect((await Promise.all(batches)).map(({ status }) => status)).toEqual([201, 201]);
  });

  it.for([
    ["after their first byte", 1, 20],
    ["before their last byte", undefined, 18],
  ] as const)("beside uploads that stall %s", async ([, sentBytes, servedMin], { expect }) => {
    freezeBudgetClock();
    const sizes = [...Array(4).fill(4 * 1024 * 1024), ...Array(16).fill(256 * 1024)];
    const bodies = sizes.map((size) => stalledBody('{"keys":["a"]}'.padEnd(size), sentBytes));
    const answers = bodies.map(({ stream }) => send(`POST ${STORE}/mget`, stream));
    await Promise.all(bodies.map(({ isRead }) => isRead));
    expect(await quietWork()).toEqual(SERVED);
    const codes: string[] = [];
    for (const [index, body] of bodies.entries()) {
      body.finish();
      const answer = await answers[index];
      if (answer?.status !== 200) codes.push(`${answer?.code}`);
    }
    expect(sizes.length - codes.length).toBeGreaterThanOrEqual(servedMin);
    expect(codes.filter((code) => code !== "overloaded")).toEqual([]);
    expect((await call("/metrics")).text).toContain(
      'edge_kv_failures_total{pattern="bloom-sstable"} 0',
    );
  });
});

describe("a body with two byte-order marks", () => {
  it.for([
    [`POST ${TOPIC}`, '{"payload":1}'],
    ["POST /session-store/sessions", '{"userId":"a","data":{"a":1.0}}'],
  ] as const)("causes no internal error in %s", async ([route, body], { expect }) => {
    expect((await send(route, `\ufeff\ufeff${body}`)).status).toBe(201);
  });
});

describe("a body of many small values", () => {
  const numbers = (count: number) => repeated("1.0", count);

  it.for([
    [`POST ${BOARD}/scores`, `{"member":"a","score":1.0,"metadata":${numbers(100_000)}}`],
    [`PATCH ${BOARD}/members/a`, `{"metadata":${numbers(100_000)}}`],
    ["POST /session-store/sessions", `{"userId":"a","data":{"a":${numbers(60_000)}}}`],
  ] as const)(
    "is too large for %s before its numbers are parsed exactly",
    async ([route, body], { expect }) => {
      const parse = vi.spyOn(JSON, "parse");
      const { code } = await send(route, body);
      const exactParses = parse.mock.calls.filter(([, reviver]) => reviver !== undefined);
      expect([code, exactParses.length]).toEqual(["too_large", 0]);
    },
  );

  it("is not parsed at all if no valid request has that many", async ({ expect }) => {
    const body = `{"members":${repeated("[1]", 1_000_000)}}`;
    const parse = vi.spyOn(JSON, "parse");
    const { code } = await send(`POST ${BOARD}/rank-among`, body);
    expect([code, parse.mock.calls.some(([text]) => text === body)]).toEqual(["too_large", false]);
  });

  it("is served if it is the most complex valid one", async ({ expect }) => {
    const value = repeated(`${'{"":'.repeat(120)}1${"}".repeat(120)}`, 435);
    const puts = ["a", "b", "c", "d"].map((key) => `{"put":{"key":"${key}","value":${value}}}`);
    expect((await send(`POST ${STORE}/batch`, `{"operations":[${puts}]}`)).status).toBe(200);
  });

  it.for(['"p\\u0061yload":', '"payload":1,"payload":'])(
    "is served if its payloads follow %s",
    async (name, { expect }) => {
      const batch = batchOf(repeated("[1]", 16_000)).replaceAll('"payload":', name);
      expect((await sendLargeBatch(batch)).status).toBe(201);
    },
  );

  it("is parsed one payload at a time", async ({ expect }) => {
    const payload = repeated("[1]", 10_000);
    const parse = vi.spyOn(JSON, "parse");
    expect((await send(`POST ${TOPIC}`, batchOf(payload, 3))).status).toBe(201);
    expect(Math.max(...parse.mock.calls.map(([text]) => text.length))).toBe(payload.length);
  });

  it("has its syntax error reported at the true position", async ({ expect }) => {
    const batch = batchOf(repeated("[1]", 10_000), 3);
    for (const body of [`${batch.slice(0, -1)}]`, `${batch.slice(0, -4)}}}]}`]) {
      const column = [...body].findIndex((character, index) => character !== batch[index]) + 1;
      expect((await send(`POST ${TOPIC}`, body)).text).toContain(`line 1, column ${column}:`);
    }
  });

  it("names a payload that is too large", async ({ expect }) => {
    const { text } = await send(`POST ${TOPIC}`, batchOf(repeated("[1]", 1_000_000), 1));
    expect(text).toContain("body.messages.0.payload");
  });
});
