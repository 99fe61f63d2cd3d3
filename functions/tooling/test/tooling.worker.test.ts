import { env as bindings } from "cloudflare:workers";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { Hono } from "hono";
import { describe, it } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { bloomSstable } from "../../bloom-sstable/index.ts";
import { cacheAside } from "../../cache-aside/index.ts";
import { coordinatorRing } from "../../coordinator-ring/index.ts";
import { patterns } from "../../direct/index.ts";
import { distributedLock } from "../../distributed-lock/index.ts";
import type { Endpoint } from "../../http/endpoint.ts";
import { leaderboard } from "../../leaderboard/index.ts";
import { lineStreams } from "../../line-streams/index.ts";
import { quorumConsistency } from "../../quorum-consistency/index.ts";
import { rateLimiting } from "../../rate-limiting/index.ts";
import { sessionStore } from "../../session-store/index.ts";
import { shardingReplica } from "../../sharding-replica/index.ts";
import { tooling, withTooling } from "../index.ts";

const ALL = [
  bloomSstable,
  cacheAside,
  coordinatorRing,
  distributedLock,
  leaderboard,
  lineStreams,
  quorumConsistency,
  rateLimiting,
  sessionStore,
  shardingReplica,
];

const keyOf = (key: string, tenant: string, scopes: readonly string[]) => ({
  id: key,
  sha256: bytesToHex(sha256(utf8ToBytes(key))),
  tenant,
  scopes,
});
const API_KEYS = JSON.stringify([
  keyOf("owner", "main", ["read", "write", "admin", "operator"]),
  keyOf("reader", "main", ["read"]),
  keyOf("public", "main", ["leaderboard:read"]),
  keyOf("neighbor", "neighbor", ["read", "write", "admin"]),
]);
const env = { ...bindings, API_KEYS };
const CONTEXT = { waitUntil() {}, passThroughOnException() {}, props: {} };
const ORIGIN = "https://app.example.com";
const app = new Hono().route("/_kv", tooling({ patterns: ALL }));

function send(route: string, headers: Record<string, string>, body?: object, bound: object = env) {
  const [method = "", path] = route.split(" ");
  const init = { method, headers, body: body === undefined ? null : JSON.stringify(body) };
  return app.fetch(new Request(`${ORIGIN}/_kv${path}`, init), bound, CONTEXT);
}

const bearer = (key: string) => ({
  Authorization: `Bearer ${key}`,
  "Content-Type": "application/json",
  Origin: ORIGIN,
});

/** Every endpoint, with `x` for each path parameter. */
const ROUTES = [
  ...["tooling", "tenants", "validate"].map((name) => `GET /${name}`),
  ...ALL.flatMap(({ id, endpoints }) =>
    (endpoints() as readonly Endpoint[]).map(
      ({ method, path }) => `${method} /${id}${path.replace(/{\w+}/g, "x")}`,
    ),
  ),
];

async function signIn(userId: string, data: object): Promise<string> {
  const response = await send("POST /session-store/sessions", bearer("owner"), { userId, data });
  return response.headers.get("Set-Cookie")?.split(";", 1)[0] ?? "";
}

/** The bodies of all pages. Some lists scan the database, which other tests fill too. */
async function pagesOf(route: string, headers: Record<string, string>): Promise<string[]> {
  const pages: string[] = [];
  for (let query = ""; ; ) {
    const text = await (await send(`${route}${query}`, headers)).text();
    pages.push(text);
    const cursor = /"cursor":"([^"]+)"/.exec(text)?.[1];
    if (cursor === undefined || !/\/(?:limited|loaded|users)$/.test(route)) return pages;
    query = `?cursor=${encodeURIComponent(cursor)}`;
  }
}

describe("the tooling mount", () => {
  it("rejects every path and method without a valid key, before it calls a store", async ({
    expect,
  }) => {
    const cookie = { Cookie: await signIn("ada", {}), Origin: ORIGIN };
    const others = ["GET /", "GET /nothing", "OPTIONS /leaderboard/boards", "HEAD /tooling"];
    const withoutKeys = { ...env, API_KEYS: undefined };
    for (const [headers, bound, status] of [
      [cookie, env, 401],
      [{ ...cookie, ...bearer("wrong") }, env, 401],
      [{ ...cookie, ...bearer("owner") }, withoutKeys, 503],
    ] as const) {
      for (const route of [...ROUTES, ...others]) {
        const response = await send(route, headers, undefined, bound);
        const found = [response.status, response.headers.get("Kv-Cost")];
        expect(found, route).toEqual([status, "trips=0, requests=0"]);
      }
    }
  });

  it("shows the library's data to its tenant, and none of it to another", async ({ expect }) => {
    const kv = patterns(env);
    const topic = kv.topic("x", { partitions: 1 });
    const group = { from: "earliest", visibilityMs: 30_000, maxDeliveries: 1 } as const;
    const path = { topic: "x", group: "secret" };
    const [Cookie] = await Promise.all([
      signIn("secret", { note: "secret" }),
      ...[kv.store("x"), kv.ring, kv.quorum, kv.shards, kv.items].map((values) =>
        values.set("x", "secret"),
      ),
      kv.leaderboard("x", { order: "desc", mode: "best", tie: "earliest" }).submit("secret", 1),
      kv.rateLimit("x", { algorithm: "gcra", limit: 1, windowMs: 60_000 }).check("secret"),
      kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", {
        path: { space: "x", name: "x" },
        body: { owner: "secret", ttlMs: 60_000 },
      }),
      topic.send("secret"),
    ]);
    await kv.request("PUT /line-streams/topics/{topic}/groups/{group}", { path, body: group });

    const reads = ROUTES.filter((route) => /^GET (?!.*(?:watch|subscribe)$)/.test(route));
    const revealedTo = async (key: string, more: Record<string, string> = {}) => {
      const revealed = new Set<string | undefined>();
      for (const route of reads) {
        const text = (await pagesOf(route, { ...bearer(key), Cookie, ...more })).join();
        // Lists of keys return values in base64.
        if (text.includes("secret") || text.includes(btoa('"secret"'))) {
          revealed.add(route.split("/")[1]);
        }
      }
      return [...revealed];
    };
    expect(await revealedTo("reader")).toEqual(ALL.map(({ id }) => id));
    expect(await revealedTo("public")).toEqual(["leaderboard"]);
    expect(await revealedTo("neighbor")).toEqual([]);
    expect(await revealedTo("neighbor", { "Kv-Tenant": "main" })).toEqual([]);
  });

  it("lets a cookie change its session only with a key that may write that session", async ({
    expect,
  }) => {
    const Cookie = await signIn("bob", { role: "user" });
    const statusWith = async (key: string) => {
      const headers = { ...bearer(key), Cookie };
      return (await send("PATCH /session-store/session", headers, { set: { role: "admin" } }))
        .status;
    };
    const statuses = await Promise.all(["public", "reader", "neighbor", "owner"].map(statusWith));
    expect(statuses).toEqual([403, 403, 401, 200]);
  });

  it("serves a subset of patterns under any path of a Worker without Hono", async ({ expect }) => {
    const scheduled = () => {};
    const worker = withTooling(
      { fetch: () => new Response("app"), scheduled },
      { patterns: [bloomSstable], path: "/admin/kv" },
    );
    const fetch = async (url: string, init: RequestInit) =>
      await worker.fetch(new Request(url, init), env, CONTEXT);
    const client = createClient({ url: `${ORIGIN}/admin/kv/`, key: "owner", fetch });

    await patterns(env, { tenant: "keyless" }).store("notes").set("a", 1);
    await client.store("notes").set("a/b", 2);
    expect(await patterns(env).store("notes").get("a/b")).toBe(2);
    const { data } = await client.request("GET /tenants", { query: { cursor: "2" } });
    expect(data?.tenants).toContain("keyless");
    await expect(client.leaderboard("x").top()).rejects.toThrow(
      "add the pattern to its tooling mount",
    );
    const manifest = await fetch(`${ORIGIN}/admin/kv/tooling`, { headers: bearer("public") });
    expect(await manifest.json()).toMatchObject({ patterns: ["bloom-sstable"], tenant: "main" });
    expect(await (await fetch(`${ORIGIN}/admin/kvetch`, {})).text()).toBe("app");
    expect(worker.scheduled).toBe(scheduled);
  });

  it("lists the tenant's cached values, and reads one without taking its lease", async ({
    expect,
  }) => {
    await patterns(env).cached("price:é*", () => 42);
    const read = async (key: string, path: string) =>
      await (await send(`GET /cache-aside/loaded${path}`, bearer(key))).json();
    const listedTo = async (key: string) =>
      (await pagesOf("GET /cache-aside/loaded", bearer(key))).flatMap(
        (page) => JSON.parse(page).ids,
      );
    expect(await listedTo("reader")).toEqual(["price:é*"]);
    expect(await listedTo("neighbor")).not.toContain("price:é*");
    expect(await read("owner", "/price:é*?peek=true")).toEqual({ value: 42 });
    expect(await read("owner", "/missing?peek=true")).toEqual({ grant: null });
    expect(await read("owner", "/missing")).toEqual({ grant: expect.any(String) });
  });

  it("rejects invalid options at startup", ({ expect }) => {
    expect(() => tooling({ patterns: [leaderboard() as never] })).toThrow("without calling them");
    expect(() => withTooling({}, { patterns: ALL, path: "kv/" })).toThrow(
      "must start with a slash",
    );
  });
});
