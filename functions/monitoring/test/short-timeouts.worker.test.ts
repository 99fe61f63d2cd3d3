/** Redis misses the app's short timeouts, but passes the health check's probe. */
import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { DEFINITION_TTL_MS } from "../../../shared/client/limits.ts";
import { withOwnHub } from "../../http/test/app-fixture.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { leaderboard } from "../../leaderboard/index.ts";
import { patterns } from "../../library/index.ts";
import { rateLimit } from "../../rate-limiting/index.ts";
import { Ratelimit, upstashRateLimit } from "../../rate-limiting/upstash/index.ts";
import { session, signInOrThrow } from "../../session-store/index.ts";
import { monitoring } from "../index.ts";

const POLICY = { algorithm: "gcra", limit: 1_000, windowMs: 1_000 } as const;
const SHORT = { deadlineMs: 200 };

type OnError = "open" | "closed";

const limited = (onError: OnError) =>
  rateLimit({
    user: () => "ann",
    timeoutMs: 50,
    policies: [{ ...POLICY, name: onError, onError }],
  });

const SDK = { user: () => "ann", limiter: Ratelimit.fixedWindow(1_000, "1 s"), timeout: 50 };

const app = new Hono()
  .route("/", monitoring({ caller: () => ({ scopes: ["operator:read"] }) }))
  .route("/http", leaderboard({ caller: () => ({ scopes: ["read", "write"] }) }))
  .use("/open", limited("open"))
  .use("/closed", limited("closed"))
  .use("/sdk-open", upstashRateLimit(SDK))
  .use("/sdk-closed", upstashRateLimit({ ...SDK, onError: "closed" }))
  .use("/session", session(SHORT))
  .get("/sign-in", session({ optional: true, deadlineMs: 10_000 }), async (c) =>
    c.json(await signInOrThrow(c, { userId: "ann" })),
  )
  .get("*", (c) => c.text("served"));

let aheadMs: number;
let bindings: Env;

beforeAll(() => env.METRICS_HUB.getByName("first").ping());

beforeEach(() => {
  const realNow = Date.now;
  aheadMs = 0;
  bindings = { ...withOwnHub(env), INSTANCE: `short-${crypto.randomUUID().slice(0, 8)}` };
  vi.spyOn(Date, "now").mockImplementation(() => realNow() + aheadMs);
  spyOnLog("error");
  spyOnLog("warn");
});

afterEach(() => vi.restoreAllMocks());

const get = async (path: string, headers: HeadersInit = {}) =>
  await app.request(path, { headers }, bindings);
const statusOf = async (path: string, headers?: HeadersInit) => (await get(path, headers)).status;

/** Makes the calls once in each of three windows, and returns the patterns that the alert then names. */
async function alertsAfter(calls: () => Promise<unknown>[], results: readonly unknown[]) {
  const realFetch = fetch;
  let metrics = "";
  for (const _window of [1, 2, 3]) {
    aheadMs += 15_000;
    let release = () => {};
    const callsEnded = new Promise<void>((resolve) => {
      release = resolve;
    });
    const slowFetch = vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
      await callsEnded;
      return await realFetch(url, init);
    });
    const seen = await Promise.all(calls().map((call) => call.catch(() => "failed")));
    release();
    slowFetch.mockRestore();
    expect(seen).toEqual(results);
    metrics = await (await get("/metrics", withLongDeadline())).text();
  }
  const alerts = metrics.split("\n").filter((line) => line.startsWith("edge_kv_alarm{"));
  return alerts.map((line) => /pattern="([\w-]+)"/.exec(line)?.[1]);
}

const check = async (onError: OnError) => {
  const limit = patterns(bindings).rateLimit(onError, { ...POLICY, onError });
  return (await limit.check("ann", SHORT)).allowed;
};

describe("short timeouts raise the alert", () => {
  it("in rateLimit(), even if more requests fail open", async () => {
    const calls = () => ["/closed", "/open", "/open"].map((path) => statusOf(path));
    expect(await alertsAfter(calls, [503, 200, 200])).toEqual(["rate-limiting"]);
  });

  it("in kv.rateLimit, even if more checks fail open", async () => {
    const calls = () => [check("closed"), check("open"), check("open")];
    expect(await alertsAfter(calls, ["failed", true, true])).toEqual(["rate-limiting"]);
  });

  it("in upstashRateLimit(), but only if it fails closed", async () => {
    expect(await alertsAfter(() => [statusOf("/sdk-open")], [200])).toEqual([]);
    expect(await alertsAfter(() => [statusOf("/sdk-closed")], [503])).toEqual(["rate-limiting"]);
  });

  it("in session()", async () => {
    const Cookie = (await get("/sign-in")).headers.get("Set-Cookie")?.split(";")[0] ?? "";
    const calls = () => [statusOf("/session", { Cookie })];
    expect(await alertsAfter(calls, [503])).toEqual(["session-store"]);
  });

  it("in a method, even if more HTTP requests get another response", async () => {
    const invalid = () => statusOf("/http/boards/arena/top?limit=none");
    const calls = () => [
      patterns(bindings, SHORT).leaderboard("arena").top(),
      invalid(),
      invalid(),
    ];
    expect(await alertsAfter(calls, ["failed", 400, 400])).toEqual(["leaderboard"]);
  });

  it("in kv.request", async () => {
    const calls = () => [
      patterns(bindings, SHORT)
        .request("GET /leaderboard/boards/{board}/top", { path: { board: "arena" } })
        // On a busy machine, the client gives up before the route has timed out and counted the call.
        .finally(() => scheduler.wait(2 * SHORT.deadlineMs))
        .then(({ error }) => error !== undefined),
    ];
    expect(await alertsAfter(calls, [true])).toEqual(["leaderboard"]);
  });
});

describe("short timeouts raise no alert", () => {
  it("if an HTTP caller chose them", async () => {
    const calls = () => [statusOf("/http/boards/arena/top", { "Kv-Deadline-Ms": "100" })];
    expect(await alertsAfter(calls, [504])).toEqual([]);
  });

  it("if a rate limit fails open", async () => {
    expect(await alertsAfter(() => [statusOf("/open"), check("open")], [200, true])).toEqual([]);
  });

  it("if a settlement fails open", async () => {
    const limiter = patterns(bindings).limiter({ ...POLICY, name: "tokens", onError: "open" });
    const calls = () => [limiter.settle("ann", 1, SHORT).then(({ settled }) => settled)];
    expect(await alertsAfter(calls, [0])).toEqual([]);
  });

  it("if kv.cached falls back to its loader", async () => {
    const calls = () => [
      patterns(bindings, SHORT).cached("page", () => "loaded", { ttlMs: 1_000 }),
    ];
    expect(await alertsAfter(calls, ["loaded"])).toEqual([]);
  });
});

describe("the Worker's own calls do not include", () => {
  /** Returns how many calls of the operation ended, and how many of them count as the Worker's own. */
  async function countCalls(operation: string) {
    await (await get("/metrics", withLongDeadline())).text();
    const counters = (await bindings.METRICS_HUB.getByName("hub").read())[operation] ?? {};
    const statuses = Object.entries(counters).filter(([name]) => name.startsWith("status:"));
    const all = statuses.reduce((sum, [, count]) => sum + count, 0);
    return { all, own: counters["own-call"] ?? 0 };
  }

  const ONCE = {
    name: "once",
    algorithm: "gcra",
    limit: 1,
    windowMs: 3_600_000,
    onError: "closed",
  } as const;

  it.for(
    Object.entries({
      rateLimit: () => rateLimit({ user: () => "ann", timeoutMs: 9_000, policies: [ONCE] }),
      upstashRateLimit: () =>
        upstashRateLimit({
          ...SDK,
          prefix: crypto.randomUUID(),
          limiter: Ratelimit.tokenBucket(1, "1 h", 1),
          timeout: 9_000,
          onError: "closed",
        }),
    }),
  )("a request that %s() rejects from memory", async ([, create]) => {
    const flooded = new Hono().use(create());
    const send = async () => (await flooded.request("/", {}, bindings)).status;
    vi.spyOn(Date, "now").mockReturnValue(Date.now());
    expect([await send(), await send(), await send()]).toEqual([404, 429, 429]);
    expect(await countCalls("rate-limiting.middleware")).toEqual({ all: 3, own: 2 });
  });

  it("a check that the library rejects from memory", async () => {
    const kv = patterns(bindings);
    const { name, ...policy } = ONCE;
    const limit = kv.rateLimit(name, policy);
    await limit.usage("ann");
    vi.spyOn(Date, "now").mockReturnValue(Date.now());
    for (const _call of [1, 2, 3]) await limit.check("ann");
    const input = { path: { policy: name }, body: { key: "ann" } };
    await kv.request("POST /rate-limiting/policies/{policy}/check", input);
    expect(await countCalls("rate-limiting.check")).toEqual({ all: 4, own: 2 });
  });

  it("a session's save that has nothing to write", async () => {
    await get("/sign-in");
    expect(await countCalls("session-store.middleware-save")).toEqual({ all: 1, own: 0 });
  });

  it("an upload that kv.request passes on as a stream", async () => {
    const path = { store: "photos", key: "one" };
    // @ts-expect-error Only a JavaScript caller can pass a stream.
    const body: string = new Blob(["a photo"]).stream();
    await patterns(bindings).request("PUT /bloom-sstable/stores/{store}/keys/{key}", {
      path,
      body,
    });
    expect(await countCalls("bloom-sstable.put")).toEqual({
      all: expect.toSatisfy(Boolean),
      own: 0,
    });
  });

  it("a failed refresh of a definition, which stays in use", async () => {
    const limit = patterns(bindings).rateLimit("pages", POLICY);
    await limit.usage("ann");
    const { all, own } = await countCalls("rate-limiting.put-policy");
    const realNow = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementation(() => realNow() + DEFINITION_TTL_MS);
    const hanging = vi.spyOn(globalThis, "fetch").mockReturnValue(new Promise(() => {}));
    await expect(limit.usage("ann", SHORT)).rejects.toThrow();
    hanging.mockRestore();
    expect(await countCalls("rate-limiting.put-policy")).toEqual({ all: all + 1, own });
  });
});
