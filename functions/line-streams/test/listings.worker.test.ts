import { env, exports } from "cloudflare:workers";
import { Hono } from "hono";
import { beforeAll, describe, expect, inject, it } from "vitest";
import { tooling } from "../../tooling/index.ts";
import { lineStreams } from "../index.ts";
import { createHttpCalls } from "./http-calls.ts";

const { call, newName, poll, topicWithGroup } = createHttpCalls(exports.default, inject("apiKey"));
const LISTS = ["delayed", "groups/g/waiting", "groups/g/in-flight"];
const MESSAGE = { key: "ü/k", payload: { to: "<ann> \\ 😀" } };
const CONTEXT = { waitUntil() {}, passThroughOnException() {}, props: {} };
const app = new Hono()
  .route("/_kv", tooling({ patterns: [lineStreams] }))
  .route("/line-streams", lineStreams());

let topic: string;
/** The two messages of each list. */
let expected: Record<string, readonly object[]>;

beforeAll(async () => {
  topic = await topicWithGroup();
  const sendTwo = async (options: object, listed: object) => {
    const body = { messages: Array(2).fill({ ...MESSAGE, ...options }) };
    const { results } = (await call("POST", `${topic}/messages`, { body })).body;
    return results.map((sent: object) => ({ ...sent, ...MESSAGE, ...listed }));
  };
  const time = expect.any(Number);
  const retrying = { state: "retrying", deliveries: 1, consumer: "ann b", lastError: "Full" };
  expected = {
    "groups/g/in-flight": await sendTwo({}, { ...retrying, producedAt: time, nextAttemptAt: time }),
    "groups/g/waiting": await sendTwo({}, { producedAt: time }),
    delayed: await sendTwo({ delayMs: 3_600_000 }, {}),
  };
  const { messages } = (await poll(topic, { consumer: "ann b", max: 2 })).body;
  const receipts = messages.map(({ receipt }: { receipt: string }) => receipt);
  await call("POST", `${topic}/groups/g/nack`, { body: { receipts, error: "Full" } });
});

describe.for(LISTS)("GET %s", (list) => {
  it("returns each page in one round trip, without receipts", async () => {
    const first = await call("GET", `${topic}/${list}?limit=1`);
    const second = await call("GET", `${topic}/${list}?limit=1&cursor=${first.body.cursor}`);
    expect([...first.body.messages, ...second.body.messages]).toEqual(expected[list]);
    expect(second.body.cursor).toBeNull();
    expect(second.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
  });

  it("rejects foreign cursors and unknown names", async () => {
    const { body } = await call("GET", `${topic}/${list}?limit=1`);
    const other = await topicWithGroup();
    for (const cursor of [body.cursor, "x", "0.1-1", "99.999999999999999-0.aaaaaaaa"]) {
      expect((await call("GET", `${other}/${list}?cursor=${cursor}`)).body.code).toBe("bad_cursor");
    }
    expect((await call("GET", `${newName()}/${list}`)).status).toBe(404);
  });

  it.for([
    ["read", 403],
    ["write", 403],
    ["read admin operator", 403],
    ["line-streams:read leaderboard:write", 403],
    ["read write", 200],
    ["line-streams:read line-streams:write", 200],
  ] as const)("with the scopes %s returns %i", async ([scopes, status]) => {
    const [key] = JSON.parse(String(Reflect.get(env, "API_KEYS")));
    const API_KEYS = JSON.stringify([{ ...key, scopes: scopes.split(" ") }]);
    const init = { headers: { Authorization: `Bearer ${inject("apiKey")}` } };
    for (const mount of ["", "/_kv"]) {
      for (const payloads of [list, "groups/g/dead-letters"]) {
        const path = `${mount}/line-streams/topics/${topic}/${payloads}`;
        expect((await app.request(path, init, { ...env, API_KEYS }, CONTEXT)).status).toBe(status);
      }
    }
  });

  it("accepts no ticket", async () => {
    const { body } = await call("POST", `${topic}/groups/g/tickets`, { body: { consumer: "tab" } });
    expect(body.ticket).toBeTypeOf("string");
    const url = `http://kv/line-streams/topics/${topic}/${list}?ticket=${body.ticket}`;
    expect((await exports.default.fetch(url)).status).toBe(401);
  });
});
