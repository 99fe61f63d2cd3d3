import { type Context, Hono } from "hono";
import { describe, expect, inject, it } from "vitest";
import { withLongDeadline } from "../../../http/test/long-deadline.ts";
import { cookieKeys } from "../../context.ts";
import { session, sessionStore, withSession, withVisitor } from "../../index.ts";
import type { Visitor } from "../../middleware/with-session.ts";
import { createCalls } from "../calls.ts";
import { createFixture } from "../fixture.ts";
import { ORIGIN, ownApp } from "../own-app.ts";

const MINUTE_MS = 60_000;

/** Like a framework's hook, the app chooses the option for each request. */
const optionsOf = (c: Context, name = "renew") => {
  const value = c.req.header(name);
  return { renew: value && JSON.parse(value) };
};
const respond = ({ session }: Visitor) => new Response(null, { status: session ? 200 : 401 });
const visit = (c: Context, options: object) =>
  withVisitor({ headers: c.req.raw.headers, cookies: new Map() }, c.env, respond, options);
const inner = (c: Context) => withSession(c.req.raw, c.env, respond, optionsOf(c, "inner"));

const app = new Hono()
  .get("/with-session", (c) => withSession(c.req.raw, c.env, respond, optionsOf(c)))
  .get("/with-session/nested", (c) => withSession(c.req.raw, c.env, () => inner(c), optionsOf(c)))
  .get("/with-visitor", (c) => visit(c, optionsOf(c)))
  .get(
    "/components",
    async (c) => (await Promise.all([visit(c, { renew: false }), visit(c, {})]))[1],
  )
  .get("/in-turn", (c) =>
    withSession(c.req.raw, c.env, respond, { renew: false }).then(() => inner(c)),
  )
  .use((c: Context, next) => session(optionsOf(c))(c, next))
  .get("/session", (c) => c.text(""))
  .get(
    "/session/nested",
    (c: Context, next) => session(optionsOf(c, "inner"))(c, next),
    (c) => c.text(""),
  )
  .get(
    "/session/copied",
    (c, next) => {
      c.req.raw = new Request(c.req.raw);
      return next();
    },
    (c: Context, next) => session(optionsOf(c, "inner"))(c, next),
    (c) => c.text(""),
  )
  .get("/session/with-session", inner)
  .get("/session/with-visitor", (c) => visit(c, optionsOf(c, "inner")))
  .get("/field", session(), (c) => c.json(c.get("session").set("theme", "dark") ?? null))
  .get("/cart", session(), async (c) => c.json(await c.get("session").cart.add("pen")))
  .get("/rotate", session(), async (c) =>
    c.json((await c.get("session").rotateOrThrow("periodic")) ?? null),
  )
  .route(
    "/mounted",
    sessionStore({ caller: () => ({ tenant: "main", scopes: ["read", "write"] }) }),
  )
  .onError((error, c) => c.text(error.message, 500));

const NESTED = [
  "/session/copied",
  "/session/nested",
  "/session/with-session",
  "/session/with-visitor",
  "/with-session/nested",
];
const READS = [
  "/session",
  "/with-session",
  "/with-visitor",
  "/mounted/session",
  "/mounted/sessions",
  ...NESTED,
];

/** Signs in with the default idle timeout of 30 minutes. */
async function openTab(bindings = {}) {
  const { env, signedIn } = ownApp(inject("redis"), bindings);
  const fixture = createFixture(inject("redis"), { instance: env.INSTANCE });
  const cookie = await signedIn({ userId: "ann" });
  const opened = createCalls(fixture).opened(cookie.slice(cookie.indexOf("=") + 1));
  const key = cookieKeys(fixture.request(), opened).session;
  return {
    cookie,
    get(path: string, Cookie = cookie) {
      const { host, pathname, searchParams } = new URL(path, ORIGIN);
      // The options travel as headers, because the mounted routes reject unknown parameters.
      const headers = withLongDeadline({ Cookie, Host: host, ...Object.fromEntries(searchParams) });
      return app.request(ORIGIN + pathname, { headers }, env);
    },
    /** Lets time pass for this session, by moving its last use and its idle deadline back. */
    async wait(minutes: number) {
      for (const field of ["m:seen", "m:until"])
        await fixture.inspect().command(["HINCRBY", key, field, -minutes * MINUTE_MS]);
    },
    async minutesLeft() {
      const untilMs = Number(await fixture.inspect().command(["HGET", key, "m:until"]));
      return Math.round((untilMs - Date.now()) / MINUTE_MS);
    },
  };
}

/** Returns the statuses after 10, 20, 29 and 30 minutes. */
async function poll(tab: Awaited<ReturnType<typeof openTab>>, path: string, cookie?: string) {
  const statuses = [];
  for (const minutes of [10, 10, 9, 1]) {
    await tab.wait(minutes);
    statuses.push((await tab.get(path, cookie)).status);
  }
  return statuses;
}

describe("the option renew", () => {
  it.for(READS)("lets a session that only polls %s end on time", async (path) => {
    expect(await poll(await openTab(), `${path}?renew=false`)).toEqual([200, 200, 200, 401]);
  });

  it.for([...READS, "/components", "/in-turn", "/field?renew=false", "/cart?renew=false"])(
    "keeps a session that uses %s",
    async (path) => {
      const tab = await openTab();
      for (const minutes of [20, 20]) {
        await tab.wait(minutes);
        expect((await tab.get(path)).status).toBe(200);
        await expect.poll(tab.minutesLeft).toBe(30);
      }
    },
  );

  it("renews on a rotation, and sends the new cookie to a poll with the old one", async () => {
    const tab = await openTab();
    await tab.wait(20);
    const rotated = (await tab.get("/rotate?renew=false")).headers.getSetCookie();
    expect(rotated).toHaveLength(1);
    await expect.poll(tab.minutesLeft).toBe(30);
    for (const path of ["/session", "/with-session"])
      expect((await tab.get(`${path}?renew=false`)).headers.getSetCookie()).toEqual(rotated);
  });

  it("does not renew while it chooses between a shared and a host-only cookie", async () => {
    const tab = await openTab({ SESSION_COOKIE_DOMAIN: "shop.test" });
    const [rotated = ""] = (await tab.get("/rotate")).headers.getSetCookie();
    const both = `${tab.cookie.replace("__Secure-", "__Host-")}; ${rotated.split(";")[0]}`;
    expect(await poll(tab, "/mounted/sessions?renew=false", both)).toEqual([200, 200, 200, 401]);
  });

  it.for(NESTED)("throws in %s if the outer middleware has decided otherwise", async (path) => {
    const tab = await openTab();
    for (const query of ["inner=false", "renew=false&inner=true"])
      expect(await (await tab.get(`${path}?${query}`)).text()).toContain("cannot apply");
    expect((await tab.get(`${path}?renew=false&inner=false`)).status).toBe(200);
  });

  it("must be a boolean", async () => {
    const response = await (await openTab()).get("/session?renew=0");
    expect(await response.text()).toContain("must be true or false");
  });
});
