import { env as bindings } from "cloudflare:workers";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { Hono } from "hono";
import { describe, it } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { VERSION } from "../../../shared/version.ts";
import { bloomSstable } from "../../bloom-sstable/index.ts";
import { cacheAside } from "../../cache-aside/index.ts";
import { coordinatorRing } from "../../coordinator-ring/index.ts";
import { distributedLock } from "../../distributed-lock/index.ts";
import type { Endpoint } from "../../http/endpoint.ts";
import { leaderboard } from "../../leaderboard/index.ts";
import { patterns } from "../../library/index.ts";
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

/** This key can be watched. Every other name in a path is `x`. */
const KEY = "watched:x";

const ENDPOINTS = ALL.flatMap(({ id, endpoints }) =>
  (endpoints() as readonly Endpoint[]).map(({ method, path, spec }) => ({
    route: `${method} /${id}${path.replace("{key}", KEY).replace(/{\w+}/g, "x")}`,
    spec,
  })),
);

const BACKUP_ROUTES = ["GET /tooling", "GET /tenants", "GET /validate"];
/** The mount must not have these, because they describe all tenants. */
const SERVICE_ROUTES = ["GET /metrics", "GET /health/ready", "GET /openapi.json"];

/** A member's score. With different last digits, it is also the remainder of a quota. */
const SECRET_NUMBER = 424_250;
/** Lists of keys return values in base64. */
const SECRET = new RegExp(String.raw`secret|${btoa('"secret"')}|\b4242\d\d\b`);
const QUOTA = { algorithm: "quota", limit: 500_000, period: "month" } as const;
const INLINE = { policy: { name: "x", ...QUOTA }, key: KEY };
const POLL = { consumer: "x", max: 1, waitMs: 0 };
const GROUP = "/line-streams/topics/x/groups/x";

/** The routes that return stored data other than by a plain GET, each with a body that finds it. */
const OTHER_READS: Readonly<Record<string, object | undefined>> = {
  "POST /bloom-sstable/stores/x/mget": { keys: [KEY] },
  "POST /cache-aside/mget": { ids: ["x"] },
  ...Object.fromEntries(
    ["coordinator-ring", "quorum-consistency", "sharding-replica"].flatMap((id) => [
      [`POST /${id}/mget`, { keys: [KEY] }],
      [`GET /${id}/keys/${KEY}/watch`, undefined],
    ]),
  ),
  "POST /leaderboard/boards/x/members/ranks": { members: ["x"] },
  "POST /leaderboard/boards/x/rank-among": { members: ["x"] },
  "POST /leaderboard/boards/x/scores": { member: "x", score: 1 },
  "POST /leaderboard/boards/x/scores/batch": { scores: [{ member: "x", score: 1 }] },
  [`POST ${GROUP}/poll`]: POLL,
  [`GET ${GROUP}/subscribe`]: undefined,
  "POST /rate-limiting/check": { checks: [{ policy: "x", key: KEY }] },
  "POST /rate-limiting/policies/x/check": { key: KEY },
  "POST /rate-limiting/policies/x/usage": { key: KEY },
  "POST /rate-limiting/limiter/check": INLINE,
  "POST /rate-limiting/limiter/usage": INLINE,
  "POST /rate-limiting/limiter/limited": { policy: INLINE.policy },
};

const isRead = (route: string) => route.startsWith("GET ") || route in OTHER_READS;
const READS = [...BACKUP_ROUTES, ...ENDPOINTS.map(({ route }) => route)].filter(isRead);
/** Writes come last, so that a tenant's own data cannot hide another's. */
const ROUTES = [
  ...READS,
  ...SERVICE_ROUTES,
  ...ENDPOINTS.map(({ route }) => route).filter((route) => !isRead(route)),
];

function bodyOf(route: string): object | undefined {
  const { body, example, takesBytes } = ENDPOINTS.find((one) => one.route === route)?.spec ?? {};
  return OTHER_READS[route] ?? (body || takesBytes ? Object(example) : undefined);
}

async function signIn(userId: string, data: object): Promise<string> {
  const response = await send("POST /session-store/sessions", bearer("owner"), { userId, data });
  return response.headers.get("Set-Cookie")?.split(";", 1)[0] ?? "";
}

/** Reads only the first message of an event stream. */
async function textOf(response: Response): Promise<string> {
  if (response.headers.get("Content-Type") !== "text/event-stream") return await response.text();
  for await (const text of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    if (text.includes("data:")) return text;
  }
  return "";
}

/** The bodies of all pages. Some lists scan the database, which other tests fill too. */
async function pagesOf(route: string, headers: Record<string, string>): Promise<string[]> {
  const pages: string[] = [];
  let query = route.endsWith("/subscribe") ? "?consumer=x" : "";
  let body = bodyOf(route);
  for (;;) {
    const text = await textOf(await send(`${route}${query}`, headers, body));
    pages.push(text);
    const cursor = /"cursor":"([^"]+)"/.exec(text)?.[1];
    if (cursor === undefined || !/\/(?:limited|loaded|users)$/.test(route)) return pages;
    if (body === undefined) query = `?cursor=${encodeURIComponent(cursor)}`;
    else body = { ...body, cursor };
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
        const response = await send(route, headers, bodyOf(route), bound);
        const found = [response.status, response.headers.get("Kv-Cost")];
        expect(found, route).toEqual([status, "trips=0, requests=0"]);
      }
    }
  });

  it("shows the library's data to its tenant, and none of it to another", async ({ expect }) => {
    const kv = patterns(env);
    const limiters = [kv.rateLimit("x", QUOTA), kv.limiter(INLINE.policy)];
    const [Cookie] = await Promise.all([
      signIn("x", { note: "secret" }),
      ...[kv.store("x"), kv.ring, kv.quorum, kv.shards].map((values) => values.set(KEY, "secret")),
      kv.items.set("x", "secret"),
      kv
        .leaderboard("x", { order: "desc", mode: "best", tie: "earliest" })
        .submit("x", SECRET_NUMBER),
      ...limiters.flatMap((limiter) => [
        limiter.check(KEY, { cost: QUOTA.limit - SECRET_NUMBER }),
        limiter.check("secret", { cost: QUOTA.limit }),
      ]),
      kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", {
        path: { space: "x", name: "x" },
        body: { owner: "secret", ttlMs: 60_000 },
      }),
      // One each for the dead letter, the poll and the subscription.
      ...[1, 2, 3].map(() => kv.topic("x", { partitions: 1 }).send("secret")),
    ]);
    const owner = bearer("owner");
    await send(`PUT ${GROUP}`, owner, { from: "earliest", visibilityMs: 60_000, maxDeliveries: 1 });
    const polled = await send(`POST ${GROUP}/poll`, owner, POLL);
    const [{ receipt }] = JSON.parse(await polled.text()).messages;
    await send(`POST ${GROUP}/nack`, owner, { receipts: [receipt] });

    const revealedBy = async (routes: readonly string[], headers: Record<string, string>) => {
      const revealing: string[] = [];
      for (const route of routes) {
        if (SECRET.test((await pagesOf(route, { ...headers, Cookie })).join()))
          revealing.push(route);
      }
      return revealing;
    };
    const patternsIn = (routes: readonly string[]) => [
      ...new Set(routes.map((route) => route.split("/")[1])),
    ];
    expect(await revealedBy(ROUTES, bearer("neighbor"))).toEqual([]);
    expect(await revealedBy(ROUTES, { ...bearer("neighbor"), "Kv-Tenant": "main" })).toEqual([]);
    const plainReads = READS.filter((route) => !(route in OTHER_READS));
    expect(patternsIn(await revealedBy(plainReads, bearer("public")))).toEqual(["leaderboard"]);

    // The same requests do find the data, and the neighbor's writes and deletions have not touched it.
    const revealing = await revealedBy(READS, owner);
    expect(patternsIn(revealing)).toEqual(ALL.map(({ id }) => id));
    const expected = [...Object.keys(OTHER_READS), `GET ${GROUP}/dead-letters`];
    expect(expected.filter((route) => !revealing.includes(route))).toEqual([]);
    const unswept = ENDPOINTS.filter(({ route, spec }) => !spec.mutates && !isRead(route));
    expect(unswept.map(({ route }) => route)).toEqual([`POST ${GROUP}/tickets`]);
  });

  it("shows another tenant nothing that concerns the whole deployment", async ({ expect }) => {
    const statusOf = async (route: string) =>
      (await send(route, bearer("neighbor"), bodyOf(route))).status;
    const shared = ENDPOINTS.filter(({ spec }) => spec.scope?.startsWith("operator"));
    for (const route of ["GET /tenants", ...shared.map((one) => one.route)]) {
      expect(await statusOf(route), route).toBe(403);
    }
    for (const route of SERVICE_ROUTES) expect(await statusOf(route), route).toBe(404);
  });

  it("lists the tenants that have stores even if it does not serve them", async ({ expect }) => {
    await patterns(env, { tenant: "unserved" }).store("notes").set("a", 1);
    const request = new Request(`${ORIGIN}/_kv/tenants?with=stores`, { headers: bearer("owner") });
    const worker = new Hono().route("/_kv", tooling({ patterns: [rateLimiting] }));
    expect(await (await worker.fetch(request, env, CONTEXT)).json()).toMatchObject({
      tenants: expect.arrayContaining(["unserved"]),
      cursor: null,
    });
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

  it("accepts no subscription ticket in place of a key's scope", async ({ expect }) => {
    const group = "/line-streams/topics/ticketed/groups/page";
    await patterns(env).topic("ticketed", { partitions: 1 }).send("secret");
    await send(`PUT ${group}`, bearer("owner"), bodyOf(`PUT ${GROUP}`));
    const issued = await send(`POST ${group}/tickets`, bearer("owner"), { consumer: "page" });
    const { ticket } = JSON.parse(await issued.text());
    expect(ticket).toEqual(expect.any(String));
    const statusWith = async (headers: Record<string, string>) =>
      (await send(`GET ${group}/subscribe?ticket=${ticket}`, headers)).status;
    expect([await statusWith({}), await statusWith(bearer("public"))]).toEqual([401, 403]);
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
    expect(await manifest.json()).toMatchObject({
      patterns: ["bloom-sstable"],
      tenant: "main",
      version: VERSION,
    });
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
    expect(await listedTo("reader")).toContain("price:é*");
    expect(await listedTo("neighbor")).not.toContain("price:é*");
    expect(await read("owner", "/price:é*?peek=true")).toEqual({ value: 42 });
    expect(await read("owner", "/missing?peek=true")).toEqual({ grant: null });
    expect(await read("owner", "/missing")).toEqual({ grant: expect.any(String) });
  });

  it("rejects invalid options at startup", ({ expect }) => {
    expect(() => tooling({ patterns: [leaderboard() as never] })).toThrow("without calling them");
    expect(() => tooling({ patterns: ALL, caller: () => null } as never)).toThrow(
      "no option caller",
    );
    expect(() => withTooling({}, { patterns: ALL, path: "kv/" })).toThrow(
      "must start with a slash",
    );
  });
});
