import { Hono } from "hono";
import { describe, inject, it } from "vitest";
import { stoppedTime } from "../../../../local/testing/faults/stopped-time.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { SessionVariables } from "../../index.ts";
import { createFixture } from "../fixture.ts";
import { passOn, sessionAt, signInAt } from "./at-fixture.ts";

const ORIGIN = "https://shop.test";
const fixture = createFixture(inject("redis"));

/** Every route has a session: a visitor without one gets a guest session. */
const app = new Hono<{ Variables: SessionVariables }>()
  .use(
    sessionAt(fixture, {
      guests: true,
      async onNoSession(c, next) {
        await signInAt(c, fixture, { userId: crypto.randomUUID(), guest: true });
        await next();
      },
    }),
  )
  .get("/who", (c) => {
    const { userId, isGuest } = c.get("session");
    return Response.json({ user: isGuest ? "guest" : userId, cart: c.get("session").get("cart") });
  })
  .post("/cart/:item", (c) => {
    c.get("session").set("cart", c.req.param("item"));
    return c.text("stored");
  })
  .post("/sign-in/:userId", async (c) => {
    const mine = c.get("session");
    if (c.req.query("cart")) mine.set("cart", c.req.query("cart"));
    await signInAt(c, fixture, { userId: c.req.param("userId"), adopt: true });
    mine.set("greeted", true);
    return Response.json({ userId: mine.userId, cart: mine.get("cart") });
  })
  .post("/switch/:userId", async (c) => {
    await c.get("session").endOrThrow();
    await signInAt(c, fixture, { userId: c.req.param("userId") });
    return c.redirect("/who", 303);
  })
  .post("/leave", async (c) => {
    await signInAt(c, fixture, { userId: "nobody" });
    await c.get("session").endOrThrow();
    return c.text("left");
  })
  .use("/inner/*", sessionAt(fixture))
  .post("/inner/:n", async (c) => {
    c.get("session").set("cart", c.req.param("n"));
    await c.get("session").rotateOrThrow("login");
    return c.text("stored");
  });

/** Keeps cookies as a browser does. */
function browser(at: Pick<typeof app, "request"> = app) {
  let cookie = "";
  return async (method: string, path: string) => {
    const headers = { Origin: ORIGIN, Cookie: cookie };
    const reply = await at.request(ORIGIN + path, { method, headers });
    const set = reply.headers.getSetCookie();
    for (const one of set) cookie = one.split(";")[0] ?? "";
    const text = await reply.text();
    return { status: reply.status, cookies: set.length, text, headers: reply.headers };
  };
}

describe("a request that creates another session", () => {
  it("gives a guest a cart at the first visit", async ({ expect }) => {
    const call = browser();
    expect(await call("POST", "/cart/pen")).toMatchObject({ status: 200, cookies: 1 });
    expect(await call("GET", "/who")).toMatchObject({ text: '{"user":"guest","cart":"pen"}' });
  });

  it("continues with the signed-in user's session, including the cart", async ({ expect }) => {
    const call = browser();
    await call("POST", "/cart/pen");
    const text = '{"userId":"ann","cart":"cup"}';
    expect(await call("POST", "/sign-in/ann?cart=cup")).toMatchObject({ text, cookies: 1 });
    expect(await call("GET", "/who")).toMatchObject({ text: '{"user":"ann","cart":"cup"}' });
  });

  it("signs in another user of the same browser, without the cart", async ({ expect }) => {
    const call = browser();
    await call("POST", "/sign-in/ann?cart=cup");
    expect(await call("POST", "/sign-in/bob")).toMatchObject({ text: '{"userId":"bob"}' });
    expect(await call("GET", "/who")).toMatchObject({ text: '{"user":"bob"}' });
  });

  it("sends only the cookie of the route's last action", async ({ expect }) => {
    const call = browser();
    await call("POST", "/sign-in/ann");
    expect(await call("POST", "/switch/bob")).toMatchObject({ status: 303, cookies: 1 });
    expect(await call("GET", "/who")).toMatchObject({ text: '{"user":"bob"}' });
    const left = await call("POST", "/leave");
    expect(left.headers.getSetCookie()).toEqual([expect.stringMatching(/^__Host-sid=; Max-Age=0/)]);
  });

  it("stores once and sends one cookie if the middleware is nested", async ({ expect }) => {
    const call = browser();
    await call("POST", "/sign-in/ann");
    expect(await call("POST", "/inner/7")).toMatchObject({ status: 200, cookies: 1 });
    expect(await call("GET", "/who")).toMatchObject({ text: '{"user":"ann","cart":"7"}' });
  });

  it("finds the session that an earlier middleware has created", async ({ expect }) => {
    const own = new Hono<{ Variables: SessionVariables }>();
    own.use(async (c, next) => {
      await signInAt(c, fixture, { userId: "ann" });
      await next();
    });
    own.use(sessionAt(fixture)).get("/", (c) => c.text(c.get("session").userId));
    expect(await browser(own)("GET", "/")).toMatchObject({ status: 200, text: "ann", cookies: 1 });
  });

  it("accepts origins in their common spellings, but no substring of one", async ({ expect }) => {
    const unset = [undefined as never, "https://www.shop.example"];
    for (const origins of [["https://WWW.shop.example/"], unset, unset[1] as never]) {
      const own = new Hono<{ Variables: SessionVariables }>().post(
        "/sign-in",
        passOn,
        async (c) => {
          await signInAt(c, fixture, { userId: "ann" });
          return c.text("in");
        },
      );
      own.post("/", sessionAt(fixture, { origins }), (c) => c.text(c.get("session").userId));
      const Cookie = (
        await own.request(`${ORIGIN}/sign-in`, { method: "POST", headers: { Origin: ORIGIN } })
      ).headers
        .getSetCookie()
        .join();
      const from = async (Origin: string) =>
        (await own.request(ORIGIN, { method: "POST", headers: { Origin, Cookie } })).status;
      expect(await from("https://www.shop.example")).toBe(200);
      expect(await from("https://www.shop.ex")).toBe(403);
    }
  });

  it("responds with 503 while the store is unavailable", async ({ expect }) => {
    const fault = { dependency: "redis", fault: "timeout", outcome: "unknown" } as const;
    const script = () => Promise.reject(new UpstreamError(fault));
    const silent = createFixture(inject("redis"), {
      ...stoppedTime(),
      wrap: (port) => ({ ...port, script }),
    });
    const own = new Hono<{ Variables: SessionVariables }>().post("/", passOn, async (c) => {
      await signInAt(c, silent, { userId: "ann" });
      return c.text("in");
    });
    const reply = await browser(own)("POST", "/");
    expect([reply.status, JSON.parse(reply.text)]).toMatchObject([
      503,
      { code: "store_unavailable", outcome: "unknown" },
    ]);
  });
});
