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
/** A topic with one dead letter. */
let failed: string;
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

  failed = await topicWithGroup();
  await call("POST", `${failed}/messages`, { body: MESSAGE });
  const [{ receipt }] = (await poll(failed, { consumer: "ann b" })).body.messages;
  const failure = { receipts: [receipt], error: "Full", permanent: true };
  await call("POST", `${failed}/groups/g/nack`, { body: failure });
});

const redact = (row: object) => ({
  ...row,
  key: null,
  payload: null,
  lastError: undefined,
  redacted: true,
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
    ["read", "redacted"],
    ["write", "nothing"],
    ["read admin operator", "redacted"],
    ["line-streams:read leaderboard:write", "redacted"],
    ["read write", "whole"],
    ["line-streams:read line-streams:write", "whole"],
  ] as const)("with the scopes %s returns %s", async ([scopes, shown]) => {
    const [key] = JSON.parse(String(Reflect.get(env, "API_KEYS")));
    const API_KEYS = JSON.stringify([{ ...key, scopes: scopes.split(" ") }]);
    const init = { headers: { Authorization: `Bearer ${inject("apiKey")}` } };
    for (const mount of ["", "/_kv"]) {
      const get = (path: string) =>
        app.request(`${mount}/line-streams/topics/${path}`, init, { ...env, API_KEYS }, CONTEXT);
      // A search would reveal which messages have a key.
      expect((await get(`${topic}/${list}?key=a`)).status).toBe(shown === "whole" ? 200 : 403);
      for (const path of [
        `${topic}/${list}`,
        `${topic}/messages`,
        `${failed}/groups/g/dead-letters`,
      ]) {
        const response = await get(path);
        expect(response.status).toBe(shown === "nothing" ? 403 : 200);
        if (shown === "nothing") continue;
        const { body } = await call("GET", path);
        const name = "messages" in body ? "messages" : "deadLetters";
        expect(body[name]).not.toEqual([]);
        const rows = shown === "whole" ? body[name] : body[name].map(redact);
        expect(await response.json()).toEqual({ [name]: rows, cursor: null });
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
