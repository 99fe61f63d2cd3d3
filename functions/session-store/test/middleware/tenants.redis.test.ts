import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { beforeEach, describe, expect, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { isolateWide } from "../../../../shared/kernel/isolate-wide.ts";
import { withLongDeadline } from "../../../http/test/long-deadline.ts";
import {
  session,
  sessionStore,
  signInOrThrow,
  type Visitor,
  withSession,
  withVisitor,
} from "../../index.ts";
import { ORIGIN, ownApp } from "../own-app.ts";

type Handler = (visitor: Visitor) => Response | Promise<Response>;

const route = (handler: Handler) => (c: Context) =>
  handler({
    get session() {
      return c.get("session");
    },
    signInOrThrow: (user) => signInOrThrow(c, user),
  });
const optional = (options: object = {}) => session({ optional: true, ...options });

/** Each way to put `options` in front of a handler. */
const DOORS: Record<string, (options: object, handler: Handler) => Hono> = {
  session: (options, handler) => new Hono().use(optional(options)).all(route(handler)) as never,
  "an outer session": (options, handler) =>
    new Hono().use(optional(options), optional()).all(route(handler)) as never,
  "an inner session": (options, handler) =>
    new Hono().use(optional(), optional(options)).all(route(handler)) as never,
  withSession: (options, handler) =>
    new Hono().all("*", (c) => withSession(c.req.raw, c.env, handler, options)),
  withVisitor: (options, handler) =>
    new Hono().all("*", (c) =>
      withVisitor({ headers: c.req.raw.headers, cookies: new Map() }, c.env, handler, options),
    ),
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
  const own = ownApp(inject("redis"));
  return {
    ...own,
    annOf: (tenant: string) => own.signedIn({ userId: "ann", tenant, data: { note: "secret" } }),
    async post(app: Pick<Hono<{ Bindings: object }>, "request">, Cookie = "", bindings = {}) {
      const headers = { Cookie, Origin: ORIGIN, Host: new URL(ORIGIN).host };
      const env = Object.assign(own.env, bindings);
      const response = await app.request(ORIGIN, { method: "POST", headers }, env);
      const cookies = response.headers.getSetCookie().map((line) => line.split(";")[0]);
      return { status: response.status, text: await response.text(), cookies };
    },
  };
}

beforeEach(() => isolateWide("warnings@1", () => new Set()).clear());

describe.for(Object.entries(DOORS))("the option tenant of %s", ([, door]) => {
  it("treats another tenant's cookie as no session, until a sign-in replaces it", async () => {
    const { annOf, post, isOpen } = fixture();
    const cookie = await annOf("north");
    expect(await post(door(SOUTH, who), cookie)).toMatchObject({ text: "nobody", cookies: [] });
    expect((await post(door(NORTH, who), cookie)).text).toBe("north");
    expect((await post(door({}, who), cookie)).text).toBe("north");
    expect((await post(door(SOUTH, signingIn()), cookie)).text).toBe("south -");
    expect(await isOpen(cookie)).toBe(false);
  });

  it("gives legacy sessions to main alone", async () => {
    spyOnLog("warn");
    const { annOf, post, legacy } = fixture();
    const old = await legacy({ userId: "ann", data: [["note", '"secret"']] });
    const seen = [];
    for (const cookie of [old, await annOf("app")])
      for (const name of ["main", "app", "app!"])
        seen.push((await post(door({ tenant: () => name }, who), cookie)).text);
    expect(seen).toEqual(["main", "nobody", "nobody", "nobody", "app", "nobody"]);
    const adopting = door({ tenant: () => "app" }, signingIn({ adopt: true }));
    expect((await post(adopting, old)).text).toBe("app -");
  });

  it("admits nobody and rejects sign-ins after a failed lookup", async () => {
    spyOnLog("warn");
    const { annOf, post, isOpen } = fixture();
    const cookie = await annOf("main");
    const lookups = [undefined, null, "", "no name", 7, ["main"]].map((result) => () => result);
    for (const tenant of [...lookups, null, "", Promise.resolve(undefined)]) {
      expect((await post(door({ tenant }, who), cookie)).text).toBe("nobody");
      expect(await post(door({ tenant }, signingIn()), cookie)).toMatchObject({
        status: 400,
        text: expect.stringContaining("bad_name"),
      });
    }
    expect(await isOpen(cookie)).toBe(true);
  });

  it("does not run the route if the lookup throws", async () => {
    const { annOf, post } = fixture();
    const app = door({ tenant: () => Promise.reject(new Error("no database")) }, who);
    app.onError((error, c) => c.text(error.message, 500));
    expect((await post(app, await annOf("main"))).text).toBe("no database");
  });

  it("takes a string as a constant, and warns once of other values", async () => {
    const warn = spyOnLog("warn");
    const { annOf, post } = fixture();
    const cookie = await annOf("north");
    const seen = [];
    for (const tenant of ["north", "south", undefined, undefined, 7])
      seen.push((await post(door({ tenant }, who), cookie)).text);
    expect(seen).toEqual(["north", "nobody", "north", "north", "north"]);
    expect(warn.mock.calls.flat()).toEqual([
      expect.stringContaining("type undefined"),
      expect.stringContaining("type number"),
    ]);
  });

  it("is inherited by guests and sign-ins that name none", async () => {
    const warn = spyOnLog("warn");
    const { annOf, post } = fixture();
    const viaGuest: Handler = async (visitor) => {
      await visitor.signInOrThrow({ userId: "guest", guest: true, data: { note: "cart" } });
      return await signingIn({ adopt: true, tenant: undefined })(visitor);
    };
    expect((await post(door(NORTH, viaGuest))).text).toBe("north cart");
    const switching = door(NORTH, signingIn({ tenant: "south" }));
    expect((await post(switching, await annOf("north"))).text).toBe("south -");
    expect(warn).not.toHaveBeenCalled();
  });

  it("is recommended once if a sign-in loses its tenant or its guest", async () => {
    const warn = spyOnLog("warn");
    const { signedIn, post } = fixture();
    for (const userId of ["first", "second"]) {
      expect((await post(door({}, signingIn({ tenant: undefined })))).text).toBe("main -");
      const guest = await signedIn({ userId, guest: true, data: { note: "cart" } });
      const adopting = door({}, signingIn({ tenant: "north", adopt: true }));
      expect((await post(adopting, guest)).text).toBe("north -");
    }
    expect(warn.mock.calls.flat()).toEqual([
      expect.stringContaining("`tenant: undefined`"),
      expect.stringContaining("cannot adopt"),
    ]);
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
    const app = new Hono().use(session(), noting, session(SOUTH)).all(route(who));
    expect((await post(app, cookie)).status).toBe(401);
    const { data } = (await send("GET /session-store/session", { cookie, tenant: "north" })).json;
    expect(data).toEqual({ note: "secret", before: 1, after: "north" });
  });

  it("continues with the session of a sign-in behind the inner", async () => {
    const { annOf, post, send } = fixture();
    const app = new Hono().use(session(NORTH), noting, optional(SOUTH)).all(route(signingIn()));
    const { text, cookies } = await post(app, await annOf("north"));
    expect([text, cookies.length]).toEqual(["south -", 1]);
    const { data } = (
      await send("GET /session-store/session", { cookie: cookies.join(), tenant: "south" })
    ).json;
    expect(data).toEqual({ after: "south" });
  });

  it("hides from the outer a session that only the inner admits", async () => {
    const { annOf, post, send } = fixture();
    const cookie = await annOf("south");
    const app = new Hono().use(optional(NORTH), noting, session(SOUTH)).all(route(who));
    expect((await post(app, cookie)).text).toBe("south");
    const { data } = (await send("GET /session-store/session", { cookie, tenant: "south" })).json;
    expect(data).toEqual({ note: "secret" });
  });
});

describe("another tenant's shared cookie", () => {
  const signOut: Handler = async (visitor) => new Response(await visitor.session?.end());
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

  it("does not keep a sign-in from adopting the tenant's own session", async () => {
    const { annOf, post, isOpen } = fixture();
    const [south, north] = [await annOf("south"), await annOf("north")];
    const app = new Hono().use(session(SOUTH)).all(route(signingIn({ adopt: true })));
    const { text } = await post(app, `${shared(north)}; ${south}`, {
      SESSION_COOKIE_DOMAIN: "shop.test",
    });
    expect([text, await isOpen(north)]).toEqual(["south secret", false]);
  });

  it.for(["", "shop.test"])(
    "does not reach guarded routes with the domain '%s'",
    async (domain) => {
      const { annOf, env, isOpen } = fixture();
      const [south, north] = [await annOf("south"), await annOf("north")];
      const app = new Hono()
        .use(session(SOUTH))
        .route("/mounted", sessionStore({ caller: () => null }));
      const headers = withLongDeadline({ Cookie: `${south}; ${shared(north)}`, Origin: ORIGIN });
      Object.assign(env, { SESSION_COOKIE_DOMAIN: domain });
      await app.request(`${ORIGIN}/mounted/session`, { method: "DELETE", headers }, env);
      expect([await isOpen(north), await isOpen(south)]).toEqual([true, false]);
    },
  );

  it("does not reach routes whose guard inherits its tenant across bodyLimit", async () => {
    const { annOf, env, isOpen } = fixture();
    const [south, north] = [await annOf("south"), await annOf("north")];
    const app = new Hono()
      .use(optional(SOUTH), bodyLimit({ maxSize: 100 }), session())
      .route("/mounted", sessionStore({ caller: () => null }));
    const headers = withLongDeadline({ Cookie: `${south}; ${shared(north)}`, Origin: ORIGIN });
    Object.assign(env, { SESSION_COOKIE_DOMAIN: "shop.test" });
    // A body without a Content-Length makes `bodyLimit` replace the request.
    await app.request(`${ORIGIN}/mounted/session`, { method: "DELETE", headers, body: "" }, env);
    expect([await isOpen(north), await isOpen(south)]).toEqual([true, false]);
  });

  it("is neither preferred, ended nor overwritten with SESSION_COOKIE_DOMAIN", async () => {
    const { annOf, post } = fixture();
    const both = `${await annOf("south")}; ${shared(await annOf("north"))}`;
    for (const text of ["south", "north", "south"]) {
      const app = new Hono().use(session({ tenant: () => text })).all(route(who));
      const response = await post(app, both, { SESSION_COOKIE_DOMAIN: "shop.test" });
      expect(response).toMatchObject({ text, cookies: [] });
    }
  });
});
