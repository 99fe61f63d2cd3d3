import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { startTestRedis } from "../../../../local/testing/stores.ts";
import { useTestStores } from "../../../../local/testing/use-test-stores.ts";
import { openBrowser } from "../browser.ts";
import { startIsolate } from "../deployment.ts";

beforeEach(() => {
  vi.spyOn(console, "error").mockImplementation(() => undefined);
});

afterEach(() => vi.restoreAllMocks());

const CALLS = [
  ["GET", "/session", undefined],
  ["GET", "/sessions", undefined],
  ["PATCH", "/session", { set: { a: 1 } }],
  ["PUT", "/session/cart/a", { quantity: 1 }],
  ["POST", "/session/cart/a/add", { quantity: 1 }],
  ["DELETE", "/session/cart/a", undefined],
  ["POST", "/session/rotate", undefined],
  ["DELETE", "/sessions", undefined],
  ["DELETE", "/session", undefined],
  ["DELETE", "/users/ann/sessions", undefined],
  ["DELETE", "/users/ann/sessions/x", undefined],
] as const;

describe("a Redis that is dead", () => {
  it("results in 503 with the outcome of a write, and signs no user out", async ({
    expect,
    onTestFinished,
  }) => {
    const redis = await startTestRedis();
    onTestFinished(() => redis.stop());
    const service = startIsolate(redis);
    const browser = openBrowser(service);
    await browser.signIn("ann");
    const { cookie } = browser;
    await redis.server.kill();
    for (const [method, path, body] of CALLS) {
      const reply = await browser.call(method, path, {
        body,
        headers: { "Kv-Deadline-Ms": "1000", Authorization: `Bearer ${service.key}` },
      });
      const { code, outcome, retryable } = reply.body;
      const expected = [503, "redis_unavailable", true];
      expect([reply.status, code, retryable], `${method} ${path}`).toEqual(expected);
      expect(reply.headers.get("Retry-After")).toBe("1");
      expect(outcome === undefined, String(outcome)).toBe(method === "GET");
      expect(browser.cookie).toBe(cookie);
    }
    // An isolate's first call is slow.
    const patient = { "Kv-Deadline-Ms": "1500" };
    const begun = await openBrowser(startIsolate(redis)).signIn("bob", {}, patient);
    expect(begun).toMatchObject({ status: 503, body: { code: "redis_unavailable" } });
  });
});

describe("a rotation whose response is lost, followed by a sign-out", () => {
  const { redis } = useTestStores("redis");

  it("gets 401 with the outcome unknown", async ({ expect }) => {
    const service = startIsolate(redis);
    const [slow, quick] = [openBrowser(service), openBrowser(service)];
    await slow.signIn("ann");
    quick.cookie = slow.cookie;
    const late = { kind: "delay-response", delayMs: 700, count: 1 } as const;
    redis.faults.add({ target: "main", command: "EVALSHA", ...late });
    const rotation = slow.call("POST", "/session/rotate");
    await expect.poll(() => redis.faults.list(), { interval: 5 }).toEqual([]);
    expect(await quick.call("DELETE", "/session")).toMatchObject({ status: 204 });
    expect(await rotation).toMatchObject({
      status: 401,
      body: { code: "no_session", outcome: "unknown" },
    });
  });
});
