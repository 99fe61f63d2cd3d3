import { Hono } from "hono";
import { describe, it } from "vitest";
import { resetIsolate } from "../../../../local/testing/reset-isolate.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { type RateLimitOptions, rateLimit } from "../../middleware.ts";
import { createFixture } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";

const { redis } = useTestStores("redis");

/** An app that allows each caller one request per hour. */
function appOf(options: Partial<RateLimitOptions<object>>, create = rateLimit) {
  const fixture = createFixture(redis);
  const policies = [{ name: "api", algorithm: "gcra", limit: 1, windowMs: 3_600_000 }] as const;
  const app = new Hono()
    .use(create({ access: () => fixture.request(), policies, ...options }))
    .get("/", (c) => c.text("served"));
  return { get: async (headers: Record<string, string>) => await app.request("/", { headers }) };
}

describe("the caller whom the middleware counts", () => {
  it("is not chosen by CF-Connecting-IP outside Workers", async ({ expect }) => {
    const warn = spyOnLog("warn");
    resetIsolate();
    const app = appOf({}, (await import("../../middleware.ts")).rateLimit);
    const status = async (address: string) =>
      (await app.get({ "CF-Connecting-IP": address })).status;
    expect([await status("192.0.2.1"), await status("192.0.2.2")]).toEqual([200, 429]);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("Outside Workers, set `address`"));
  });

  itOnBothStores(
    "counts the key, else the user, else the address, and never X-Forwarded-For",
    async ({ expect }) => {
      const app = appOf({
        address: (c) => c.req.header("CF-Connecting-IP"),
        apiKey: (c) => c.req.header("X-Key"),
        user: (c) => c.req.header("X-User"),
      });
      const status = async (headers: Record<string, string>) => (await app.get(headers)).status;
      const address = { "CF-Connecting-IP": "2001:db8:1:2::1" };
      expect(await status(address)).toBe(200);
      expect(await status({ "CF-Connecting-IP": "2001:db8:1:2:ffff::2" })).toBe(429);
      expect(await status({ ...address, "X-Forwarded-For": "192.0.2.7" })).toBe(429);
      expect(await status({ ...address, "X-User": "ann" })).toBe(200);
      expect(await status({ "X-User": "ann" })).toBe(429);
      expect(await status({ "X-User": "ann", "X-Key": "k" })).toBe(200);
      expect(await status({ "X-Forwarded-For": "192.0.2.7" })).toBe(200);
      expect(await status({ "X-Forwarded-For": "192.0.2.8" })).toBe(429);
    },
  );

  itOnBothStores(
    "counts an anonymous caller by address, and awaits an async identity",
    async ({ expect }) => {
      const ids: readonly unknown[] = [null, "", undefined, Promise.resolve("ann"), 7];
      const app = appOf({
        address: (c) => c.req.header("CF-Connecting-IP"),
        user: (c) => ids[Number(c.req.header("X-Which"))] as string,
      });
      const status = async (index: number, address: string) =>
        (await app.get({ "X-Which": String(index), "CF-Connecting-IP": address })).status;
      for (const index of [0, 1, 2]) expect(await status(index, `192.0.2.${index}`)).toBe(200);
      expect([await status(0, "192.0.2.1"), await status(1, "192.0.2.2")]).toEqual([429, 429]);
      for (const index of [3, 4]) {
        expect([await status(index, "192.0.2.1"), await status(index, "192.0.2.9")]).toEqual([
          200, 429,
        ]);
      }
    },
  );

  itOnBothStores(
    "uses the address that the app returns, and IPv6 by its first 64 bits",
    async ({ expect }) => {
      const app = appOf({ address: (c) => c.req.header("X-Proxy") });
      const status = async (address: string) =>
        (await app.get({ "X-Proxy": address, "CF-Connecting-IP": "192.0.2.1" })).status;
      expect([await status("2001:db8::1"), await status("2001:db8::2")]).toEqual([200, 429]);
      expect([await status("192.0.2.2"), await status("")]).toEqual([200, 200]);
    },
  );
});
