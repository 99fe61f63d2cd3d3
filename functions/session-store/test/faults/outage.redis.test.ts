import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { ignoreStalls } from "../../../../local/testing/faults/ignore-stalls.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { startTestRedis } from "../../../../local/testing/stores/stores.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { openBrowser } from "../browser.ts";
import { startIsolate } from "../deployment.ts";

beforeEach(() => {
  spyOnLog("error");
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
    ignoreStalls();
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
    // Loads the script, so that the next rotation takes one request.
    await slow.call("POST", "/session/rotate");
    quick.cookie = slow.cookie;
    const send = fetch;
    const signOut = vi.fn(async () => (await quick.call("DELETE", "/session")).status);
    vi.spyOn(globalThis, "fetch").mockImplementationOnce((...request) =>
      send(...request).finally(signOut),
    );
    redis.faults.add({ target: "main", command: "EVALSHA", kind: "drop-response", count: 1 });
    const rotation = await slow.call("POST", "/session/rotate");
    expect(signOut).toHaveResolvedWith(204);
    expect(rotation).toMatchObject({
      status: 401,
      body: { code: "no_session", outcome: "unknown" },
    });
  });
});
