import { type Context, Hono } from "hono";
import { describe, inject, it } from "vitest";
import { session } from "../../index.ts";
import { DOORS, type Handler, openShop, optional, route } from "./doors.ts";

const GUEST = { userId: "visitor", guest: true, data: { note: "cart" } };
const GUESTS = { guests: true };

const who: Handler = ({ session }) =>
  new Response(session ? `${session.userId} ${session.get("note")}` : "nobody");
const signingIn =
  (user: Parameters<Parameters<Handler>[0]["signInOrThrow"]>[0]): Handler =>
  async (visitor) => {
    await visitor.signInOrThrow(user);
    return await who(visitor);
  };

describe.for(Object.entries(DOORS))("a guest behind %s", ([, door]) => {
  it("has a session only where the route asks for guests", async ({ expect }) => {
    const { signedIn, post } = openShop(inject("redis"));
    const cookie = await signedIn(GUEST);
    expect(await post(door({}, who), cookie)).toMatchObject({ text: "nobody", cookies: [] });
    expect((await post(door(GUESTS, who), cookie)).text).toBe("visitor cart");
    expect(() => session({ guests: "false" as never })).toThrow("true or false");
  });

  it("is adopted by a sign-in that cannot see her", async ({ expect }) => {
    const { signedIn, post } = openShop(inject("redis"));
    const adopting = door({}, signingIn({ userId: "ann", adopt: true }));
    expect((await post(adopting, await signedIn(GUEST))).text).toBe("ann cart");
  });

  it("is not replaced by a route that forgot to ask for guests", async ({ expect }) => {
    const { post, isOpen } = openShop(inject("redis"));
    const { text, cookies } = await post(door({}, signingIn(GUEST)));
    const [cookie = ""] = cookies;
    expect(text).toBe("visitor cart");
    expect((await post(door({}, signingIn(GUEST)), cookie)).text).toContain("`guests: true`");
    expect(await isOpen(cookie)).toBe(true);
  });
});

describe("a guest behind nested middleware", () => {
  it("does not pass a required check, which the outer one outlives", async ({ expect }) => {
    const { signedIn, post } = openShop(inject("redis"));
    const seen: unknown[] = [];
    const app = new Hono().use(session(GUESTS), async (c: Context, next) => {
      await next();
      seen.push(c.get("session")?.userId);
    });
    app.all("*", session(), route(who));
    expect([(await post(app, await signedIn(GUEST))).status, seen]).toEqual([401, ["visitor"]]);
  });

  it("is told why a required check rejects her valid cookie", async ({ expect }) => {
    const { signedIn, post } = openShop(inject("redis"));
    const app = new Hono().all("*", session(), route(who));
    expect((await post(app, await signedIn(GUEST))).text).toContain("`guests: true`");
    expect((await post(app)).text).toContain("Sign in again");
  });

  it("reaches an inner check that asks for her", async ({ expect }) => {
    const { signedIn, post } = openShop(inject("redis"));
    const app = new Hono().use(optional()).all("*", session(GUESTS), route(who));
    expect((await post(app, await signedIn(GUEST))).text).toBe("visitor cart");
  });
});
