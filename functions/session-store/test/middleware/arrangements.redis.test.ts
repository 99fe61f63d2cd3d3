/** A check or sign-in without `tenant`, in each position relative to a check for the tenant `north`. */
import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { mount } from "hono/mount";
import { describe, inject, it } from "vitest";
import { withSession } from "../../index.ts";
import { type Handler, openShop, optional, route, showError, visit } from "./doors.ts";

const NORTH = { tenant: () => "north" };

const plainApp = (handler: Handler) =>
  new Hono().use(optional()).all("*", route(handler)).onError(showError);
const behindNorth = () => new Hono().use(optional(NORTH));
const hook = (page: (c: Context) => Promise<Response>) =>
  new Hono().all("*", (c) => withSession(c.req.raw, c.env, () => page(c), NORTH));

/** What the inner check sees for a cookie of north, of south and of main, and the tenant that its sign-in joins. */
const INHERITS = ["north", "nobody", "nobody", "north"];
const THROWS = ["throws", "throws", "throws", "throws"];

const ARRANGEMENTS: Record<string, [build: (handler: Handler) => unknown, expected: string[]]> = {
  "route()": [(handler) => behindNorth().route("/", plainApp(handler)), INHERITS],
  "route() behind bodyLimit": [
    (handler) =>
      behindNorth()
        .use(bodyLimit({ maxSize: 100 }))
        .route("/", plainApp(handler)),
    INHERITS,
  ],
  "mount()": [(handler) => behindNorth().all("/*", mount(plainApp(handler).fetch)), THROWS],
  "fetch(c.req.raw)": [
    (handler) => behindNorth().all("*", (c) => plainApp(handler).fetch(c.req.raw, c.env)),
    THROWS,
  ],
  "a page that gets a copy from a withSession hook": [
    (handler) => hook((c) => withSession(new Request(c.req.raw), c.env, handler)),
    THROWS,
  ],
  "withVisitor with copied headers": [(handler) => hook((c) => visit(c, handler)), THROWS],
  "a route that is registered before the tenant's check": [
    (handler) => plainApp(handler).use(optional(NORTH)),
    THROWS,
  ],
  "a second-factor check in front of the tenant's route": [
    (handler) => new Hono().use(optional()).all("*", optional(NORTH), route(handler)),
    THROWS,
  ],
  "a second-factor check in front of withSession": [
    (handler) =>
      new Hono().use(optional()).all("*", (c) => withSession(c.req.raw, c.env, handler, NORTH)),
    THROWS,
  ],
  "a second Worker without tenants behind a gateway": [
    (handler) =>
      behindNorth().all("*", (c) =>
        new Hono()
          .use(optional({ deadlineMs: 10_000 }))
          .all("*", route(handler))
          .fetch(new Request(c.req.raw), { ...Object(c.env), MULTI_TENANT: undefined }),
      ),
    ["nobody", "nobody", "main", "main"],
  ],
};

const who: Handler = ({ session }) => new Response(session?.tenant ?? "nobody");
const signIn: Handler = async (visitor) => {
  await visitor.signInOrThrow({ userId: "ann" });
  return await who(visitor);
};

describe("one tenant per check", () => {
  it.for(Object.entries(ARRANGEMENTS))("%s", async ([, [build, expected]], { expect }) => {
    const { signedIn, post, isOpen } = openShop(inject("redis"), { MULTI_TENANT: "true" });
    const cookies = await Promise.all(
      ["north", "south", "main"].map((tenant) => signedIn({ userId: "ann", tenant })),
    );
    const outcome = async (handler: Handler, cookie?: string) => {
      const { status, text, cookies: sent } = await post(build(handler) as Hono, cookie);
      if (handler === who) expect(sent).toEqual([]);
      if (status === 500 && text.includes("Pass `tenant`")) return sent.length ? text : "throws";
      return status === 200 ? text : String(status);
    };
    const seen = [];
    for (const cookie of cookies) seen.push(await outcome(who, cookie));
    expect([...seen, await outcome(signIn)]).toEqual(expected);
    expect(await Promise.all(cookies.map(isOpen))).toEqual([true, true, true]);
  });

  it("holds for a sign-in behind any other middleware", async ({ expect }) => {
    const { post } = openShop(inject("redis"), { MULTI_TENANT: "true" });
    const app = new Hono().use((_, next) => next()).all("*", route(signIn), optional(NORTH));
    expect(await post(app)).toMatchObject({
      status: 500,
      text: expect.stringContaining("Pass `tenant`"),
      cookies: [],
    });
  });
});
