import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { describe, expect, inject, it } from "vitest";
import { withLongDeadline } from "../../../http/test/long-deadline.ts";
import { session, sessionStore, type Visitor } from "../../index.ts";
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

function fixture() {
  const shop = openShop(inject("redis"));
  return {
    ...shop,
    annOf: (tenant: string) => shop.signedIn({ userId: "ann", tenant, data: { note: "secret" } }),
  };
}

const REJECTED = { status: 401, cookies: ["__Host-sid="] };

describe.for(Object.entries(DOORS))("the option tenant of %s", ([, door]) => {
  it("rejects another tenant's cookie and deletes it, but leaves its session open", async () => {
    const { annOf, post } = fixture();
    const cookie = await annOf("north");
    for (const options of [{}, SOUTH])
      expect(await post(door(options, who), cookie)).toMatchObject(REJECTED);
    expect(await post(door(SOUTH, signingIn()), cookie)).toMatchObject(REJECTED);
    expect((await post(door(NORTH, who), cookie)).text).toBe("north");
  });

  it("gives legacy sessions to main alone", async () => {
    const { annOf, post, legacy } = fixture();
    const seen = [];
    for (const cookie of [await legacy({ userId: "ann" }), await annOf("app")])
      for (const name of ["main", "app", "app!"])
        seen.push((await post(door({ tenant: () => name }, who), cookie)).status);
    expect(seen).toEqual([200, 401, 401, 401, 200, 401]);
  });

  it("admits nobody and rejects sign-ins after a failed lookup", async () => {
    const { annOf, post, isOpen } = fixture();
    const cookie = await annOf("main");
    for (const tenant of [undefined, null, "", "no name"].map((result) => () => result)) {
      // The cookie may be the right tenant's, so the browser keeps it.
      expect(await post(door({ tenant }, who), cookie)).toMatchObject({
        status: 401,
        text: expect.stringContaining("no known tenant"),
        cookies: [],
      });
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
    const { signedIn, post, isOpen } = fixture();
    const guest = await signedIn({ userId: "visitor", guest: true });
    expect((await post(door({}, signingIn({ tenant: undefined })))).text).toContain('"undefined"');
    const adopting = door({}, signingIn({ tenant: "north", adopt: true }));
    expect((await post(adopting, guest)).text).toContain("cannot adopt");
    expect(await isOpen(guest)).toBe(true);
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

  it("continues with the session of a sign-in behind the inner", async () => {
    const { post, send } = fixture();
    const app = new Hono().use(optional(NORTH), noting, optional(SOUTH)).all(route(signingIn()));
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

  it("is rejected with SESSION_COOKIE_DOMAIN, even beside the tenant's own", async () => {
    const { annOf, post, isOpen } = fixture();
    const [south, north] = [await annOf("south"), await annOf("north")];
    const app = new Hono().use(session(SOUTH)).all(route(who));
    const sharing = { SESSION_COOKIE_DOMAIN: "shop.test" };
    const { status, cookies } = await post(app, `${south}; ${shared(north)}`, sharing);
    expect([status, cookies]).toEqual([401, ["__Secure-sid=", "__Host-sid="]]);
    expect([await isOpen(north), await isOpen(south)]).toEqual([true, true]);
  });
});
