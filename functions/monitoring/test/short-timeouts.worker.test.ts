/** Redis misses the app's short timeouts, but passes the health check's probe. */
import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { withOwnHub } from "../../http/test/app-fixture.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { leaderboard } from "../../leaderboard/index.ts";
import { patterns } from "../../library/index.ts";
import { rateLimit } from "../../rate-limiting/index.ts";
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

const app = new Hono()
  .route("/", monitoring({ caller: () => ({}) }))
  .route("/http", leaderboard({ caller: () => ({}) }))
  .use("/open", limited("open"))
  .use("/closed", limited("closed"))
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
    const callsEnded = Promise.withResolvers<void>();
    const slowFetch = vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
      await callsEnded.promise;
      return await realFetch(url, init);
    });
    const seen = await Promise.all(calls().map((call) => call.catch(() => "failed")));
    callsEnded.resolve();
    slowFetch.mockRestore();
    expect(seen).toEqual(results);
    metrics = await (await get("/metrics", withLongDeadline())).text();
  }
  const alerts = metrics.split("\n").filter((line) => line.startsWith("edge_kv_alarm{"));
  return alerts.map((line) => /pattern="([\w-]+)"/.exec(line)?.[1]);
}

const check = async (onError: OnError) => {
  const limit = patterns(bindings, SHORT).rateLimit(onError, { ...POLICY, onError });
  return (await limit.check("ann")).allowed;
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

  it("if kv.cached falls back to its loader", async () => {
    const calls = () => [
      patterns(bindings, SHORT).cached("page", () => "loaded", { ttlMs: 1_000 }),
    ];
    expect(await alertsAfter(calls, ["loaded"])).toEqual([]);
  });
});
