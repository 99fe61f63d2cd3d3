import { Hono } from "hono";
import { describe, inject, it } from "vitest";
import { createTap } from "../../../../local/testing/faults/redis-interceptor.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { SessionVariables } from "../../index.ts";
import { LoadedSession } from "../../middleware/loaded-session.ts";
import { createCalls, nextCookie } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { passOn, sessionAt, signInAt } from "./at-fixture.ts";

const ORIGIN = "https://shop.test";
const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { signIn: newSession, read, end, rotate, opened } = createCalls(fixture);

/** An app that uses only the middleware. */
function shop(at: Fixture = fixture) {
  const app = new Hono<{ Variables: SessionVariables }>();
  app.post("/sign-in", passOn, async (c) => {
    const { userId } = await c.req.json<{ userId: string }>();
    const { kind } = await signInAt(c, at, { userId });
    return c.text(kind);
  });
  app.use("/my/*", sessionAt(at, { origins: ["https://app.shop.test"] }));
  app.get("/my/page", (c) =>
    c.json({ user: c.get("session").userId, n: c.get("session").get("n") }),
  );
  app.post("/my/n/:n", (c) => {
    c.get("session").set("n", Number(c.req.param("n")));
    c.header("Set-Cookie", "mine=1");
    return c.body(null, 204);
  });
  app.post("/my/broken", (c) => {
    c.get("session").set("n", "never");
    throw new Error("broken");
  });
  app.post("/my/large", (c) => {
    c.get("session").set("large", "x".repeat(16_384));
    return c.text("stored");
  });
  app.post("/my/odd", (c) => {
    c.get("session").set("odd", undefined);
    return c.text("stored");
  });
  app.post("/my/login", async (c) => {
    c.get("session").set("n", "before");
    await c.get("session").rotateOrThrow("login");
    c.get("session").unset("none");
    return c.text("in");
  });
  app.post("/my/out", async (c) => {
    c.get("session").set("n", "lost");
    await c.get("session").endOrThrow();
    return c.text("out");
  });
  app.onError((_, c) => c.text("broken", 500));
  return app;
}

const app = shop();

async function visitor() {
  let cookie = "";
  const call = async (method: string, path: string, headers: Record<string, string> = {}) => {
    const all = new Headers({ Origin: ORIGIN, Cookie: cookie, ...headers });
    if (all.get("Origin") === "") all.delete("Origin");
    const reply = await app.request(`${ORIGIN}${path}`, {
      method,
      headers: all,
      ...(path === "/sign-in" ? { body: JSON.stringify({ userId: "ann" }) } : {}),
    });
    const set = reply.headers.getSetCookie().find((one) => one.startsWith("__Host-sid="));
    if (set !== undefined) cookie = set.split(";")[0] ?? "";
    return { status: reply.status, text: await reply.text(), headers: reply.headers };
  };
  await call("POST", "/sign-in");
  return { call, text: () => cookie.replace("__Host-sid=", "") };
}

describe("the session middleware", () => {
  it("reads the session before a route runs, and stores it before the response is sent", async ({
    expect,
  }) => {
    const { call } = await visitor();
    const before = tap.sent;
    const page = await call("GET", "/my/page");
    expect(page).toMatchObject({ status: 200, text: '{"user":"ann"}' });
    expect(tap.sent - before).toBe(1);
    expect(page.headers.get("Cache-Control")).toBe("no-store");
    expect(page.headers.get("Vary")).toBe("Cookie");
    const posted = await call("POST", "/my/n/7");
    expect(posted.status).toBe(204);
    expect(posted.headers.getSetCookie()).toEqual(["mine=1"]);
    expect(tap.sent - before).toBe(3);
    expect(await call("GET", "/my/page")).toMatchObject({ text: '{"user":"ann","n":7}' });
  });

  it("stores nothing if the route throws", async ({ expect }) => {
    const { call } = await visitor();
    await call("POST", "/my/n/7");
    expect(await call("POST", "/my/broken")).toMatchObject({ status: 500 });
    expect(await call("POST", "/my/odd")).toMatchObject({ status: 500 });
    expect(await call("GET", "/my/page")).toMatchObject({ text: '{"user":"ann","n":7}' });
  });

  it("replaces the route's response if the changes cannot be stored", async ({ expect }) => {
    const { call, text } = await visitor();
    const large = await call("POST", "/my/large");
    expect(large).toMatchObject({ status: 413 });
    expect(JSON.parse(large.text)).toMatchObject({ code: "too_large" });
    let isRead = false;
    tap.beforeNext(async () => {
      isRead = true;
      tap.beforeNext(() => end(text()));
    });
    const ended = await call("POST", "/my/n/7");
    expect(isRead).toBe(true);
    expect(ended).toMatchObject({ status: 401 });
    expect(JSON.parse(ended.text)).toMatchObject({ code: "no_session" });
  });

  it("lets a route rotate and end the session", async ({ expect }) => {
    const { call, text } = await visitor();
    const old = text();
    expect(await call("POST", "/my/login")).toMatchObject({ status: 200 });
    expect(text()).not.toBe(old);
    expect(await read(old)).toEqual({ kind: "no_session" });
    expect(await read(text())).toMatchObject({ session: { data: [["n", '"before"']] } });
    const present = text();
    const out = await call("POST", "/my/out");
    expect(out).toMatchObject({ status: 200, text: "out" });
    expect(out.headers.getSetCookie()[0]).toMatch(/^__Host-sid=; Max-Age=0;/);
    expect(await read(present)).toEqual({ kind: "no_session" });
  });

  it("rejects requests without a session, and changes from other origins", async ({ expect }) => {
    const { call } = await visitor();
    const codeOf = async (method: string, headers: Record<string, string>) => {
      const { status, text } = await call(
        method,
        method === "GET" ? "/my/page" : "/my/n/1",
        headers,
      );
      return status < 300 ? status : `${status} ${JSON.parse(text).code}`;
    };
    expect(await codeOf("GET", { Cookie: "" })).toBe("401 no_session");
    expect(await codeOf("GET", { Cookie: "__Host-sid=1+forged" })).toBe("401 no_session");
    expect(await codeOf("GET", { Origin: "https://evil.test" })).toBe(200);
    expect(await codeOf("POST", { Origin: "https://evil.test" })).toBe("403 bad_origin");
    expect(await codeOf("POST", { Origin: "" })).toBe("403 bad_origin");
    expect(await codeOf("POST", { Origin: "https://app.shop.test" })).toBe(204);
  });

  it("keeps every response out of caches unless the route decides otherwise", async ({
    expect,
  }) => {
    const { text } = await visitor();
    const own = new Hono<{ Variables: SessionVariables }>();
    const onNoSession = () => new Response("nobody", { headers: { Vary: "Accept" } });
    own.use(sessionAt(fixture, { onNoSession }));
    own.get("/", () => new Response("private"));
    own.get("/own", (c) => c.text("own", 200, { "Cache-Control": "private", Vary: "Cookie" }));
    const headersOf = async (path: string, headers: Record<string, string> = {}) => {
      const reply = await own.request(ORIGIN + path, { headers });
      return [reply.headers.get("Cache-Control"), reply.headers.get("Vary")];
    };
    const Cookie = `__Host-sid=${text()}`;
    expect(await headersOf("/", { Cookie })).toEqual(["no-store", "Cookie"]);
    expect(await headersOf("/own", { Cookie })).toEqual(["private", "Cookie"]);
    expect(await headersOf("/")).toEqual(["no-store", "Accept, Cookie"]);
  });

  it("keeps its own responses out of caches, whatever the route has set", async ({ expect }) => {
    const { text } = await visitor();
    const own = new Hono<{ Variables: SessionVariables }>();
    own.get("/in", passOn, async (c) => {
      await signInAt(c, fixture, { userId: "ann" });
      return c.text("in");
    });
    own.use(sessionAt(fixture));
    own.get("/", (c) => {
      c.get("session").set("large", "x".repeat(16_384));
      c.header("Cache-Control", "public, max-age=60");
      return c.text("public");
    });
    const rejected = await own.request(`${ORIGIN}/`, {
      headers: { Cookie: `__Host-sid=${text()}` },
    });
    expect([rejected.status, rejected.headers.get("Cache-Control")]).toEqual([413, "no-store"]);
    const begun = await own.request(`${ORIGIN}/in`);
    expect(begun.headers.get("Cache-Control")).toBe("no-store");
    expect(begun.headers.getSetCookie()).toHaveLength(1);
  });

  it("sends no cookie that a login has replaced meanwhile", async ({ expect }) => {
    const { call, text } = await visitor();
    const next = nextCookie(await rotate(text()));
    expect((await call("GET", "/my/page")).headers.getSetCookie()[0]).toContain(next);
    const { call: slow, text: old } = await visitor();
    const present = nextCookie(await rotate(old()));
    tap.beforeNext(async () => tap.beforeNext(() => rotate(present, "login")));
    const late = await slow("POST", "/my/n/1");
    expect([late.status, late.headers.getSetCookie()]).toEqual([401, ["mine=1"]]);
  });

  it("does not report a sign-out if a login has replaced the cookie meanwhile", async ({
    expect,
  }) => {
    const { call, text } = await visitor();
    const login = { cookie: "" };
    tap.beforeNext(async () =>
      tap.beforeNext(async () => {
        login.cookie = nextCookie(await rotate(text(), "login"));
      }),
    );
    const out = await call("POST", "/my/out");
    expect([out.status, out.headers.getSetCookie()]).toEqual([401, []]);
    expect(await read(login.cookie)).toMatchObject({ kind: "session" });
  });

  it("lets the app handle requests without a session", async ({ expect }) => {
    const own = new Hono<{ Variables: SessionVariables }>();
    own.use(sessionAt(fixture, { onNoSession: (c) => c.redirect("/in") }));
    own.get("/", (c) => c.text("in"));
    expect((await own.request(`${ORIGIN}/`)).headers.get("Location")).toBe("/in");
  });

  it("rejects the field names that the HTTP API rejects", async ({ expect }) => {
    const cookie = await newSession();
    const found = await read(cookie);
    if (found.kind !== "session") throw new Error("ended");
    const current = new LoadedSession(() => fixture.request(), opened(cookie), found);
    for (const name of ["", ".", "..", "a b", "a/b", "x".repeat(129)]) {
      expect(() => current.set(name, 1), name).toThrow(TypeError);
    }
    for (const name of ["...", "a.b", "x".repeat(128)]) current.set(name, 1);
    expect(current.changes()).toHaveLength(3);
  });

  it("creates no session whose cookie could not be parsed", async ({ expect }) => {
    const own = new Hono().get("/:tenant", passOn, async (c) => {
      const { tenant } = c.req.param();
      return c.text((await signInAt(c, fixture, { tenant, userId: "ann" })).kind);
    });
    own.onError((error, c) => c.text(error.name, 500));
    const textOf = async (path: string) => (await own.request(ORIGIN + path)).text();
    expect([await textOf("/shop"), await textOf("/a%3B%20b")]).toEqual(["created", "TypeError"]);
  });

  it("only logs store failures in work after the response", async ({ expect }) => {
    let [aheadMs, scriptsLeft] = [0, 2];
    const world = createFixture(inject("redis"), {
      // Only the sign-in and the read reach the store.
      wrap(port) {
        const timed = withStoreClock(port, () => aheadMs);
        return {
          ...timed,
          script: (...call) => (scriptsLeft-- > 0 ? timed.script(...call) : failing()),
        };
      },
    });
    const cookie = await createCalls(world).signIn();
    aheadMs = 16 * 60_000;
    world.setAhead(aheadMs);
    const headers = { Cookie: `__Host-sid=${cookie}` };
    const later: Promise<unknown>[] = [];
    const ctx = { waitUntil: later.push.bind(later), passThroughOnException() {}, props: {} };
    const warn = spyOnLog("warn");
    expect((await shop(world).request(`${ORIGIN}/my/page`, { headers }, {}, ctx)).status).toBe(200);
    expect(await Promise.all(later)).toHaveLength(1);
    expect(warn).toHaveBeenCalledWith(
      expect.stringContaining("after the response failed (redis: "),
    );
  });

  it("responds with 503, not 401, if the store is unavailable", async ({ expect }) => {
    const { text } = await visitor();
    const dead = fixture.newIsolate({ wrap: (port) => ({ ...port, script: failing }) });
    const reply = await shop(dead).request(`${ORIGIN}/my/page`, {
      headers: { Cookie: `__Host-sid=${text()}` },
    });
    expect(reply.status).toBe(503);
    expect(reply.headers.get("Retry-After")).toBe("1");
    expect(await reply.json()).toMatchObject({ code: "store_unavailable", retryable: true });
  });
});

async function failing(): Promise<never> {
  throw new UpstreamError({ dependency: "redis", fault: "circuit_open", outcome: "not_applied" });
}
