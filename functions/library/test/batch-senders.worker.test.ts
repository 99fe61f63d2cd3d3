/** Which keys may send to a topic through a store's batch, for each way to mount the two patterns. */
import { createExecutionContext, waitOnExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { Hono } from "hono";
import { expect, it } from "vitest";
import { createApp } from "../../app.ts";
import { bloomSstable } from "../../bloom-sstable/index.ts";
import { consumers } from "../../line-streams/consumers/index.ts";
import { lineStreams } from "../../line-streams/index.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { tooling, withTooling } from "../../tooling/index.ts";
import { patterns } from "../patterns.ts";

interface App {
  fetch(request: Request, env: object, context: ExecutionContext): Response | Promise<Response>;
}

const KEYS = {
  ordinary: ["read", "write"],
  operator: ["read", "write", "admin", "operator"],
  store: ["bloom-sstable:write"],
  named: ["bloom-sstable:write", "line-streams:write"],
  generated: ["read", "write", "line-streams:write"],
};
/** Local keys of 0.16.0 have this field. It must neither grant anything nor make the list invalid. */
const UNKNOWN_FIELD = { localScopes: ["line-streams:write"] };
const bindings = {
  ...env,
  API_KEYS: JSON.stringify(
    Object.entries(KEYS).map(([id, scopes]) => {
      return {
        id,
        sha256: bytesToHex(sha256(utf8ToBytes(id))),
        tenant: "main",
        scopes,
        ...UNKNOWN_FIELD,
      };
    }),
  ),
};
const OPEN = ["ordinary", "operator", "named", "generated"];
const CLOSED = ["named", "generated"];

consumers({});

async function post(app: App, path: string, key: string, body: object) {
  const headers = {
    Authorization: `Bearer ${key}`,
    "Content-Type": "application/json",
    "Kv-Deadline-Ms": "10000",
  };
  const init = { method: "POST", headers, body: JSON.stringify(body) };
  const context = createExecutionContext();
  const response = await app.fetch(new Request(`http://app${path}`, init), bindings, context);
  const { code = "ok" } = await response.json<{ code?: string }>();
  await waitOnExecutionContext(context);
  return code;
}

/** Returns the keys that can send. The batches of the others must be rejected as a whole. */
async function senders(app: App, prefix = ""): Promise<string[]> {
  const [name, allowed] = [crypto.randomUUID(), [] as string[]];
  for (const key of Object.keys(KEYS)) {
    const code = await post(app, `${prefix}/bloom-sstable/stores/${name}/batch`, key, {
      operations: [{ put: { key, value: 1 } }],
      send: [{ topic: name, payload: key }],
    });
    const written = await patterns(bindings, { deadlineMs: 50_000 }).store(name).get(key);
    expect([code, written]).toEqual(code === "ok" ? ["ok", 1] : ["missing_scope", null]);
    if (code === "ok") allowed.push(key);
  }
  return allowed;
}

const storeApp = () => new Hono().route("/bloom-sstable", bloomSstable());
const workerOf = (app: Hono) => ({
  fetch: (request: Request, env: object) => app.fetch(request, env),
});
const topicsApp = () => new Hono().route("/line-streams", lineStreams());

it.for<[string, () => App, string[], string?]>([
  ["the service", () => createApp(createDepsFor()), OPEN],
  ["a store alone", storeApp, CLOSED],
  ["a store beside the topics", () => storeApp().route("/", topicsApp()), CLOSED],
  ["tooling without the topics", () => tooling({ patterns: [bloomSstable] }), CLOSED],
  ["tooling with the topics", () => tooling({ patterns: [bloomSstable, lineStreams] }), OPEN],
  [
    "a store beside tooling with the topics",
    () => withTooling(workerOf(storeApp()), { patterns: [lineStreams] }),
    CLOSED,
  ],
  [
    "tooling without the topics, beside their own mount",
    () => withTooling(workerOf(topicsApp()), { patterns: [bloomSstable] }),
    CLOSED,
    "/_kv",
  ],
])("decides who may send through %s", async ([, createWorker, expected, prefix]) => {
  expect(await senders(createWorker(), prefix)).toEqual(expected);
});

it("directs a caller of `kv.request` to the method, which can send", async () => {
  const [kv, store] = [patterns(bindings, { deadlineMs: 50_000 }), crypto.randomUUID()];
  const operations = [{ put: { key: "row", value: 1 } }];
  const send = [{ topic: store, payload: 1 }];
  const { error } = await kv.request("POST /bloom-sstable/stores/{store}/batch", {
    path: { store },
    body: { operations, send },
  });
  expect(error).toMatchObject({
    code: "missing_scope",
    detail: expect.stringMatching(/`kv\.request`.*`batch` or `set` method/),
  });
  expect(await kv.store(store).get("row")).toBeNull();
  await kv.store(store).batch(operations, { send });
  expect(await kv.store(store).get("row")).toBe(1);
});
