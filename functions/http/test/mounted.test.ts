import { Hono, type MiddlewareHandler } from "hono";
import { setCookie } from "hono/cookie";
import { describe, it } from "vitest";
import * as z from "zod";
import type { AppEnv } from "../app-env.ts";
import { endpoint } from "../endpoint.ts";
import { toHono } from "../hono-routes.ts";
import { createMountableApp } from "../mountable-routes.ts";
import { contentReply } from "../reply.ts";
import type { Caller } from "../request/principal.ts";

const STORE = {
  operation: "test.store",
  summary: "Returns what it gets",
  scope: "write",
  mutates: true,
  body: z.object({ score: z.number() }),
  replies: { 200: { description: "What it got" } },
} as const;

const EMPTY = {
  operation: "test.empty",
  summary: "Deletes what all tenants have",
  scope: "operator",
  mutates: true,
  replies: { 200: { description: "All is gone" } },
} as const;

const routes = toHono([
  endpoint("POST /scores", STORE, (call) =>
    contentReply(`${call.principal.tenant} ${call.bodyText}`, "text/plain"),
  ),
  endpoint("POST /empty", EMPTY, (call) => contentReply(call.principal.tenant, "text/plain")),
]);

const SCORE = '{"score": 9007199254740993}';
const post = { method: "POST", body: SCORE, headers: { "Content-Type": "application/json" } };

describe("mounted routes", () => {
  it("get the body even if the host app has already read it", async ({ expect }) => {
    const app = new Hono()
      .use(async (c, next) => {
        await c.req.json();
        await next();
      })
      .route(
        "/game",
        createMountableApp(routes, {
          caller: () => ({ tenant: "shop", scopes: ["read", "write"] }),
        }),
      );
    const reply = await app.request("/game/scores", post);
    expect([reply.status, await reply.text()]).toEqual([200, `shop ${SCORE}`]);
  });

  it("find their prefix when Hono has lost the base path of a nested app", async ({ expect }) => {
    const inner = new Hono().route(
      "/:shop/game",
      createMountableApp(routes, { caller: () => ({ scopes: ["read", "write"] }) }),
    );
    const app = new Hono().basePath("/api");
    // As `route()` copies them in Hono 4.11.
    for (const { method, path, handler } of inner.routes) app.on(method, path, handler);
    expect(await (await app.request("/api/a/game/scores", post)).text()).toBe(`main ${SCORE}`);
  });

  it("use the names of the API keys' default tenant, unless the app names another", async ({
    expect,
  }) => {
    const app = createMountableApp(routes, { caller: () => ({ scopes: ["read", "write"] }) });
    expect(await (await app.request("/scores", post)).text()).toBe(`main ${SCORE}`);
  });

  it("let only an operator reach beyond a tenant", async ({ expect }) => {
    const empty = async (caller: Caller) => {
      const reply = await createMountableApp(routes, { caller: () => caller }).request(
        "/empty",
        post,
      );
      return [reply.status, await reply.text()];
    };
    expect(await empty({ tenant: "shop", scopes: ["operator"] })).toEqual([200, "shop"]);
    const [status, problem] = await empty({ scopes: ["admin"] });
    expect(status).toBe(403);
    expect(problem).toContain("the scopes from the `caller` option");
  });

  it("send their headers in addition to the host app's", async ({ expect }) => {
    const own = new Hono<AppEnv>().post("/in", (c) =>
      c.text("in", 200, { "Set-Cookie": "sid=1", "Kv-Session": "a" }),
    );
    const cors: MiddlewareHandler = async (c, next) => {
      c.res.headers.set("X-Cors", "1");
      await next();
    };
    for (const around of [[], [cors]]) {
      const app = new Hono()
        .use(...around, async (c, next) => {
          setCookie(c, "lang", "de");
          c.header("Cache-Control", "public, max-age=60");
          await next();
        })
        .route("/shop", createMountableApp(own));
      const { headers } = await app.request("/shop/in", { method: "POST" });
      expect(headers.getSetCookie()).toEqual(["lang=de; Path=/", "sid=1"]);
      expect(headers.get("Cache-Control")).toBe("no-store");
      expect(headers.get("Kv-Session")).toBe("a");
      expect(headers.get("Kv-Cost")).toBe("trips=0, requests=0");
    }
  });

  it("reject a caller whose tenant is unknown to the app", async ({ expect }) => {
    const faults: unknown[] = [];
    // Like an app that forgot to add `session()` first: its variables have the type `any`.
    const app = createMountableApp(routes, {
      caller: (c) => ({ tenant: c.get("user")?.shop, scopes: ["read", "write"] }),
    });
    app.onError((error, c) => {
      faults.push(error.message);
      return c.text("", 500);
    });
    expect((await app.request("/scores", post)).status).toBe(500);
    expect(faults).toEqual([expect.stringContaining("the tenant must be a string of 1 to 128")]);
  });

  it("explain invalid options from JavaScript callers", async ({ expect }) => {
    const tenant = { tenant: "shop" };
    expect(() => createMountableApp(routes, { caller: tenant as never })).toThrow(
      "`caller` must be a function",
    );
    const answer = async (caller: unknown) => {
      const app = createMountableApp(routes, { caller: () => caller as never });
      app.onError((error, c) => c.text(error.message, 500));
      const reply = await app.request("/scores", post);
      return [reply.status, await reply.text()];
    };
    expect(await answer({ tenantId: "shop", scopes: ["write"] })).toEqual([
      500,
      expect.stringContaining("has no option tenantId"),
    ]);
    expect(() => createMountableApp(routes, tenant as never)).toThrow("has no option tenant");
    expect(await answer(undefined)).toEqual([401, expect.any(String)]);
    expect(await answer(false)).toEqual([401, expect.any(String)]);
    expect(await answer("ann")).toEqual([500, expect.stringMatching(/^`caller` must return /)]);
    for (const scopes of [undefined, "write", ["writes"]]) {
      const output = expect.stringMatching(/^the scopes must be a list of read, write, /);
      expect(await answer({ ...tenant, scopes })).toEqual([500, output]);
    }
  });
});
