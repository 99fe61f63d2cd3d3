/**
 * The round trips that a user's Worker waits for when it is far from its stores, through the library and the
 * middleware.
 */
import { join } from "node:path";
import { type BuildOptions, build } from "esbuild";
import type { Miniflare } from "miniflare";
import { beforeAll, describe, inject, it } from "vitest";
import { moduleWorker, startMiniflare } from "../../../../local/testing/processes/miniflare.ts";

type Cost = readonly [trips: number, requests: number];

/** By route of `app.ts`. `all-` is 20 parallel calls. A call of a Durable Object is a round trip, but no subrequest. */
const COSTS: readonly (readonly [operation: string, cold: Cost, warm: Cost])[] = [
  ["limit", [1, 1], [1, 1]],
  ["session", [1, 1], [1, 1]],
  ["check", [1, 1], [1, 1]],
  ["submit", [1, 1], [1, 1]],
  ["top", [1, 1], [1, 1]],
  ["send", [1, 1], [1, 1]],
  ["send-to-other-worker", [2, 1], [1, 1]],
  ["cached-hit", [1, 1], [1, 1]],
  ["cached-miss", [2, 2], [2, 2]],
  ["page", [3, 3], [3, 3]],
  ["page-stale", [3, 3], [2, 2]],
  ["page-miss", [4, 4], [4, 4]],
  ["all-hits", [1, 1], [1, 1]],
  ["all-misses", [2, 2], [2, 2]],
  ["all-submits", [1, 1], [1, 1]],
  ["all-items", [1, 1], [1, 1]],
  ["all-item-misses", [2, 2], [2, 2]],
  ["all-shards", [2, 2], [1, 2]],
  ["all-ring", [2, 3], [1, 3]],
  ["all-quorum", [1, 3], [1, 3]],
  ["all-shard-sets", [2, 2], [1, 2]],
  ["all-ring-sets", [3, 9], [2, 9]],
  ["all-quorum-sets", [2, 9], [2, 9]],
  ["mixed", [1, 1], [1, 1]],
];

const READS_ITEMS = ["all-items", "mixed"];

const OBJECTS = {
  QUORUM_KEEPER: "QuorumKeeper",
  RING_COORDINATOR: "RingCoordinator",
  SHARD_DIRECTORY: "ShardDirectory",
  OTHER_WORKERS_MONITOR: "StreamMonitor",
};

async function bundle(options: BuildOptions): Promise<string> {
  const { outputFiles } = await build({
    bundle: true,
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    loader: { ".lua": "text", ".sql": "text" },
    ...options,
    write: false,
  });
  return outputFiles[0]?.text ?? "";
}

async function workerCode(): Promise<string> {
  const resolveDir = import.meta.dirname;
  const contents = 'export * from "./host.ts"; export { host as default } from "./host.ts";';
  const [host, app] = await Promise.all([
    bundle({ stdin: { contents, resolveDir }, format: "esm" }),
    bundle({ entryPoints: [join(resolveDir, "app.ts")], format: "iife", globalName: "loaded" }),
  ]);
  return `${host}\nfunction loadApp(globals) {\nconst { fetch, setTimeout, clearTimeout, Date, performance } = globals;\n${app}\nreturn loaded.app;\n}`;
}

function bindings(): Record<string, string> {
  const { url, token } = inject("redis");
  // One Redis, under a different address for each database.
  const database = (id: string) => ({ id, url: `${url}/~${id}`, token });
  return {
    INSTANCE: `far-${crypto.randomUUID().slice(0, 8)}`,
    UPSTASH_REDIS_REST_URL: url,
    UPSTASH_REDIS_REST_TOKEN: token,
    DATABASE_URL: inject("postgres").databaseUrl,
    SESSION_SECRETS: JSON.stringify({ k1: "s".repeat(32) }),
    REDIS_NODES: JSON.stringify(["a", "b", "c"].map((id) => ({ ...database(id), role: "voter" }))),
    REDIS_SHARDS: JSON.stringify(
      ["x", "y"].map((id) => ({ id, primary: database(id), replicas: [] })),
    ),
  };
}

let miniflare: Miniflare;
let cookie = "";

async function post(path: string) {
  const headers = {
    Cookie: cookie,
    "Sec-Fetch-Site": "same-origin",
    "CF-Connecting-IP": "192.0.2.1",
  };
  const response = await miniflare.dispatchFetch(`https://app/${path}`, {
    method: "POST",
    headers,
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return { headers: response.headers, text };
}

async function costOf(path: string): Promise<Cost> {
  const { trips, requests } = JSON.parse((await post(path)).headers.get("Cost") ?? "");
  return [trips, requests];
}

beforeAll(async () => {
  const worker = {
    ...moduleWorker(await workerCode()),
    // The oldest that `init` accepts. It has no Node.js compatibility, so a cold isolate has to import `waitUntil`.
    compatibilityDate: "2025-11-17",
    bindings: bindings(),
    durableObjects: Object.fromEntries(
      Object.entries(OBJECTS).map(([name, className]) => [name, { className, useSQLite: true }]),
    ),
  };
  miniflare = startMiniflare([worker]);
  cookie = (await post("sign-in?near")).headers.get("Set-Cookie")?.split(";")[0] ?? "";
  return () => miniflare.dispose();
});

describe("round trips and subrequests, in a cold isolate and in a warm one", () => {
  it.for(COSTS)("%s: %j, then %j", async ([operation, cold, warm], { expect }) => {
    // A new cache entry of an existing item stays fresh for a minute. That of a missing item could expire in the test.
    if (READS_ITEMS.includes(operation)) await post("set-items?near");
    // Another isolate has stored the data, and Redis has cached the scripts.
    await post(`${operation}?near`);
    await post(`${operation}?near`);
    expect(await costOf(`${operation}?cold`)).toEqual(cold);
    const [trips, requests] = await costOf(operation);
    expect(trips).toBe(warm[0]);
    // A warm isolate avoids a voter that was slow by the real clock, and then needs fewer requests.
    if (operation.startsWith("all-quorum")) expect(requests).toBeLessThanOrEqual(warm[1]);
    else expect(requests).toBe(warm[1]);
  });
});

describe("two concurrent requests with one patterns(env)", () => {
  it("never share a batch, even if one promise resumes both", async ({ expect }) => {
    await post("shared/first?near");
    const responses = await Promise.all(["ann", "bob"].map((id) => post(`shared/${id}?together`)));
    const bodies = new Set<string>(responses.flatMap(({ text }) => JSON.parse(text)));
    const batches = [...bodies].map((body) => [...new Set(body.match(/(ann|bob)-\d/g))].join(" "));
    expect(batches.filter((ids) => ids !== "").sort()).toEqual([
      "ann-1 ann-2 ann-3",
      "bob-1 bob-2 bob-3",
    ]);
  });
});

describe("a request that the runtime terminates before its batch is sent", () => {
  it("leaves no call behind for the next request to send", async ({ expect }) => {
    await post("shared/first?near");
    await expect(post("terminated?near")).rejects.toThrow("ctx.abort()");
    await post("shared/next?near");
    const { text } = await post("?sent");
    expect(text).toContain("next-3");
    expect(text).not.toContain("terminated");
  });
});
