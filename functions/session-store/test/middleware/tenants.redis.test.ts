import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { describe, expect, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { withLongDeadline } from "../../../http/test/long-deadline.ts";
import { session, sessionStore, signInOrThrow, type Visitor } from "../../index.ts";
import { ORIGIN } from "../own-app.ts";
import { DOORS as CHECKS, type Handler, openShop, optional, route } from "./doors.ts";

const DOORS: typeof CHECKS = {
  ...CHECKS,
  "an outer session": (options, handler) =>
    new Hono().use(optional(options), optional()).all(route(handler)) as never,
};

const nameOf = (current: Visitor["session"]) => (current ? `${current.tenant}` : "nobody");
const who: Handler = (visitor) => new Response(nameOf(visitor.session));
const signingIn =
  (options: object = {}): Handler =>
  async (visitor) => {
    await visitor.signInOrThrow({ userId: "ann", ...options });
    return new Response(`${nameOf(visitor.session)} ${visitor.session?.get("note") ?? "-"}`);
  };
const [NORTH, SOUTH] = [{ tenant: () => "north" }, { tenant: async () => "south" }];
const shared = (cookie: string) => cookie.replace(/^[^=]*/, "__Secure-sid");

function fixture(variables: object = { MULTI_TENANT: "true" }) {
  const shop = openShop(inject("redis"), variables);
  return {
    ...shop,
    annOf: (tenant: string) => shop.signedIn({ userId: "ann", tenant, data: { note: "secret" } }),
  };
}

const REJECTED = { status: 401, cookies: [] };
const NOBODY = { status: 200, text: "nobody", cookies: [] };

describe.for(Object.entries(DOORS))("the option tenant of %s", ([, door]) => {
  it("throws without MULTI_TENANT, before its lookup runs", async () => {
    spyOnLog("error");
    const tenant = () => expect.unreachable();
    for (const variables of [{}, { MULTI_TENANT: "false" }])
      expect(await fixture(variables).post(door({ tenant }, who))).toMatchObject({
        status: 503,
        text: expect.stringContaining("needs the variable MULTI_TENANT"),
      });
  });

  it("is required with MULTI_TENANT", async () => {
    expect(await fixture().post(door({}, signingIn()))).toEqual({
      status: 500,
      text: expect.stringContaining("Pass `tenant`"),
      cookies: [],
    });
  });

  it("throws for an unknown value of MULTI_TENANT, and so does a check without it", async () => {
    spyOnLog("error");
    for (const options of [{}, NORTH])
      expect((await fixture({ MULTI_TENANT: "yes" }).post(door(options, who))).text).toContain(
        "MULTI_TENANT is malformed",
      );
  });

  it("treats another tenant's cookie as absent, and leaves it in the browser", async () => {
    const { annOf, post } = fixture();
    const cookie = await annOf("north");
    for (const options of [{ tenant: () => "main" }, SOUTH])
      expect(await post(door(options, who), cookie)).toEqual(NOBODY);
    expect((await post(door(NORTH, who), cookie)).text).toBe("north");
  });

  it("replaces another tenant's cookie at a sign-in, and adopts nothing from it", async () => {
    const { annOf, post } = fixture();
    const signedIn = await post(door(SOUTH, signingIn({ adopt: true })), await annOf("north"));
    expect([signedIn.text, signedIn.cookies.length]).toEqual(["south -", 1]);
    expect((await post(door(SOUTH, who), signedIn.cookies.join())).text).toBe("south");
  });

  it("gives legacy sessions to main alone", async () => {
    const { annOf, post, legacy } = fixture();
    const seen = [];
    for (const cookie of [await legacy({ userId: "ann" }), await annOf("app")])
      for (const name of ["main", "app", "app!"])
        seen.push((await post(door({ tenant: () => name }, who), cookie)).text);
    expect(seen).toEqual(["main", "nobody", "nobody", "nobody", "app", "nobody"]);
  });

  it("admits nobody and rejects sign-ins after a failed lookup", async () => {
    const { annOf, post, isOpen } = fixture();
    const cookie = await annOf("main");
    for (const tenant of [undefined, null, "", "no name"].map((result) => () => result)) {
      expect(await post(door({ tenant }, who), cookie)).toEqual(NOBODY);
      expect(await post(door({ tenant }, signingIn()))).toMatchObject({
        status: 400,
        text: expect.stringContaining("bad_name"),
      });
    }
    expect(await isOpen(cookie)).toBe(true);
  });

  it("does not run the route if the lookup throws, or returns another type", async () => {
    const { post } = fixture();
    const failing = door({ tenant: () => Promise.reject(new Error("no database")) }, who);
    expect((await post(failing)).text).toBe("no database");
    expect((await post(door({ tenant: () => 7 }, who))).text).toContain("as a string");
  });

  it.for([undefined, null, "north", 7])("throws if it is %s", async (tenant) => {
    const send = async () => (await fixture().post(door({ tenant }, who))).text;
    expect(await send().catch(String)).toContain("must be a function that returns the tenant");
  });

  it("is inherited by guests and sign-ins that name none", async () => {
    const { annOf, post } = fixture();
    const viaGuest: Handler = async (visitor) => {
      await visitor.signInOrThrow({ userId: "guest", guest: true, data: { note: "cart" } });
      return await signingIn({ adopt: true })(visitor);
    };
    expect((await post(door(NORTH, viaGuest))).text).toBe("north cart");
    const switching = door(NORTH, signingIn({ tenant: "south" }));
    expect((await post(switching, await annOf("north"))).text).toBe("south -");
  });

  it("keeps a sign-in from losing its tenant or its guest", async () => {
    const { signedIn, post, isOpen } = fixture({});
    const guest = await signedIn({ userId: "visitor", guest: true });
    expect((await post(door({}, signingIn({ tenant: undefined })))).text).toContain('"undefined"');
    const adopting = door({}, signingIn({ tenant: "north", adopt: true }));
    expect((await post(adopting, guest)).text).toContain("cannot adopt");
    expect(await isOpen(guest)).toBe(true);
  });
});

describe("a check that requires a session", () => {
  it.for([
    ["south", "belongs to another tenant"],
    [undefined, "no known tenant"],
  ])("in %s says why north's cookie gets 401, and leaves it", async ([name, reason = ""]) => {
    const { annOf, post } = fixture();
    const app = new Hono().use(session({ tenant: () => name })).all(route(who));
    expect(await post(app, await annOf("north"))).toEqual({
      ...REJECTED,
      text: expect.stringContaining(reason),
    });
  });
});

describe("two checks on one context", () => {
  const noLookup = { tenant: () => null };

  it.for([SOUTH, noLookup])("respond with 401 if their tenants differ (%#)", async (guard) => {
    const { annOf, post } = fixture();
    const nested = new Hono().use(optional(guard), optional(NORTH)).all(route(who));
    const inTurn = new Hono()
      .use(async (c, next) => {
        await optional(guard)(c as never, async () => {});
        await next();
      }, optional(NORTH))
      .all(route(who));
    for (const app of [nested, inTurn])
      for (const cookie of [await annOf("north"), ""])
        expect(await post(app, cookie)).toMatchObject(REJECTED);
  });

  it("admit the user if they name the same tenant", async () => {
    const { annOf, post } = fixture();
    const app = new Hono().use(optional(NORTH), session(NORTH)).all(route(who));
    expect((await post(app, await annOf("north"))).text).toBe("north");
  });

  it.for([
    [{ MULTI_TENANT: "true" }, SOUTH],
    [{}, {}],
  ])("hide a cookie from mounted routes too (%j)", async ([variables, options]) => {
    const { annOf, env } = fixture(variables);
    const app = new Hono()
      .use(optional(options))
      .route("/mounted", sessionStore({ caller: () => null }));
    const headers = withLongDeadline({ Cookie: await annOf("north"), Origin: ORIGIN });
    for (const [method, path] of [
      ["GET", "sessions"],
      ["DELETE", "session"],
    ] as const) {
      const response = await app.request(`${ORIGIN}/mounted/${path}`, { method, headers }, env);
      expect([response.status, response.headers.getSetCookie()]).toEqual([401, []]);
    }
  });
});

describe("nested middleware", () => {
  const noting = async (c: Context, next: () => Promise<void>) => {
    c.get("session")?.set("before", 1);
    await next();
    c.get("session")?.set("after", nameOf(c.get("session")));
  };

  it("saves the outer's changes to a session that the inner rejects", async () => {
    const { annOf, post, send } = fixture();
    const cookie = await annOf("north");
    const app = new Hono().use(session(NORTH), noting, optional(SOUTH)).all(route(who));
    expect(await post(app, cookie)).toMatchObject(REJECTED);
    const { data } = (await send("GET /session-store/session", { cookie, tenant: "north" })).json;
    expect(data).toEqual({ note: "secret", before: 1, after: "north" });
  });

  it("does not pass on the outer's session if a middleware has removed its cookie", async () => {
    const { annOf, post } = fixture();
    const app = new Hono()
      .use(session(NORTH), (c, next) => {
        c.req.raw = new Request(c.req.raw, { headers: { Origin: ORIGIN } });
        return next();
      })
      .all("*", session(SOUTH), route(who));
    expect(await post(app, await annOf("north"))).toMatchObject(REJECTED);
  });

  it("does not pass on the session of a sign-in to another tenant", async () => {
    const app = new Hono()
      .use(optional(NORTH), async (c, next) => {
        await signInOrThrow(c, { userId: "ann", tenant: "south" });
        await next();
      })
      .all("*", session(), route(who));
    expect((await fixture().post(app)).status).toBe(401);
  });

  it("continues with the session of a sign-in behind the inner", async () => {
    const { post, send } = fixture();
    const app = new Hono()
      .use(optional(NORTH), noting, optional())
      .all(route(signingIn({ tenant: "south" })));
    const { text, cookies } = await post(app);
    expect([text, cookies.length]).toEqual(["south -", 1]);
    const { data } = (
      await send("GET /session-store/session", { cookie: cookies.join(), tenant: "south" })
    ).json;
    expect(data).toEqual({ after: "south" });
  });
});

describe("another tenant's shared cookie", () => {
  const signOut: Handler = async (visitor) =>
    Response.json((await visitor.session?.endOrThrow()) ?? null);
  const tooLarge = signingIn({ data: { note: "x".repeat(1_000_000) } });

  it("survives a POST, a failed sign-in and a sign-out", async () => {
    const { annOf, post, isOpen } = fixture();
    const [north, south] = [await annOf("north"), await annOf("south")];
    const inSouth = (handler: Handler) => new Hono().use(optional(SOUTH)).all(route(handler));
    expect((await post(inSouth(who), shared(north))).text).toBe("nobody");
    expect((await post(inSouth(tooLarge), shared(north))).status).toBe(413);
    await post(inSouth(signOut), `${south}; ${shared(north)}`);
    expect([await isOpen(north), await isOpen(south)]).toEqual([true, false]);
  });

  it("survives a sign-out through mounted routes, even behind bodyLimit", async () => {
    const { annOf, env, isOpen } = fixture();
    const [south, north] = [await annOf("south"), await annOf("north")];
    const app = new Hono()
      .use(session(SOUTH), bodyLimit({ maxSize: 100 }))
      .route("/mounted", sessionStore({ caller: () => null }));
    const headers = withLongDeadline({ Cookie: `${south}; ${shared(north)}`, Origin: ORIGIN });
    // A body without a Content-Length makes `bodyLimit` replace the request.
    await app.request(`${ORIGIN}/mounted/session`, { method: "DELETE", headers, body: "" }, env);
    expect([await isOpen(north), await isOpen(south)]).toEqual([true, false]);
  });

  it("survives with SESSION_COOKIE_DOMAIN, where it displaces the tenant's own", async () => {
    const { annOf, post, isOpen } = fixture();
    const [south, north] = [await annOf("south"), await annOf("north")];
    const app = new Hono().use(session(SOUTH)).all(route(who));
    const sharing = { SESSION_COOKIE_DOMAIN: "shop.test" };
    const { status, cookies } = await post(app, `${south}; ${shared(north)}`, sharing);
    expect([status, cookies]).toEqual([401, []]);
    expect([await isOpen(north), await isOpen(south)]).toEqual([true, true]);
  });
});
