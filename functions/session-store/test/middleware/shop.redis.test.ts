/**
 * @module
 * What a shop needs of the middleware: pages for visitors, and the cart.
 */
import { Hono } from "hono";
import { describe, inject, it } from "vitest";
import { createTap } from "../../../../local/testing/faults/redis-interceptor.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { SKUS_MAX } from "../../lifetime-policy.ts";
import type { CurrentSession } from "../../middleware/current-session.ts";
import { createCalls, nextCookie } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { sessionAt, signInAt } from "./at-fixture.ts";

const ORIGIN = "https://shop.test";
const tap = createTap(() => fixture.inspect());
const fixture: Fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { signIn: newSession, read, end, rotate, update } = createCalls(fixture);

const headersOf = (cookie: string) => ({ Origin: ORIGIN, Cookie: `__Host-sid=${cookie}` });
const cookieOf = ({ headers }: Response) =>
  /sid=([^;]*)/.exec(headers.get("Set-Cookie") ?? "")?.[1];

/** Sends a request to a route that does `work`, and responds with its result. */
async function route(cookie: string, work: (current: CurrentSession) => unknown, at = fixture) {
  const app = new Hono()
    .use(sessionAt(at))
    .post("/", async (c) => Response.json((await work(c.get("session"))) ?? null));
  const reply = await app.request(ORIGIN, { method: "POST", headers: headersOf(cookie) });
  return { status: reply.status, body: await reply.json(), cookie: cookieOf(reply) };
}

const items = async (cookie: string) => (await route(cookie, ({ cart }) => cart.items)).body;

const dead = fixture.newIsolate({
  wrap: (port) => ({
    ...port,
    script() {
      throw new UpstreamError({
        dependency: "redis",
        fault: "circuit_open",
        outcome: "not_applied",
      });
    },
  }),
});

describe("an optional session", () => {
  const greeter = (at: Fixture) =>
    new Hono()
      .use(sessionAt(at, { optional: true }))
      .get("/my", sessionAt(at), (c) => c.text("mine"))
      .all("/", (c) => c.text(c.get("session")?.userId ?? "visitor"));
  const greeting = async (cookie: string, at = fixture) => {
    const reply = await greeter(at).request(ORIGIN, { headers: headersOf(cookie) });
    return [reply.ok ? await reply.text() : reply.status, cookieOf(reply)];
  };

  it("greets users, and visitors whose cookie is missing, forged or ended", async ({ expect }) => {
    const cookie = await newSession({ userId: "ann" });
    expect(await greeting(cookie)).toEqual(["ann", undefined]);
    await end(cookie);
    for (const one of ["", "1+forged", cookie]) {
      expect(await greeting(one)).toEqual(["visitor", undefined]);
    }
  });

  it("never treats a user as signed out while the store is unavailable", async ({ expect }) => {
    expect(await greeting(await newSession(), dead)).toEqual([503, undefined]);
    expect(await greeting("", dead)).toEqual(["visitor", undefined]);
  });

  it("opens no route that needs a session, and none to other origins", async ({ expect }) => {
    expect((await greeter(fixture).request(`${ORIGIN}/my`)).status).toBe(401);
    const foreign = { method: "POST", headers: { Origin: "https://other.test" } };
    expect((await greeter(fixture).request(ORIGIN, foreign)).status).toBe(403);
  });
});

describe("the cart of a route", () => {
  it("is changed with one round trip each, and read with none", async ({ expect }) => {
    const cookie = await newSession();
    const before = tap.sent;
    const { body } = await route(cookie, async ({ cart }) => [
      await cart.add("pen"),
      await cart.set("cup", 5),
      await cart.add("cup", -2),
      await cart.remove("pen"),
      cart.items,
    ]);
    expect(body).toEqual([
      { pen: 1 },
      { cup: 5, pen: 1 },
      { cup: 3, pen: 1 },
      { cup: 3 },
      { cup: 3 },
    ]);
    expect(tap.sent - before).toBe(5);
    expect(await read(cookie)).toMatchObject({ session: { cart: [["cup", 3]] } });
  });

  it("keeps what another tab adds while an order empties it", async ({ expect }) => {
    const cookie = await newSession();
    await route(cookie, ({ cart }) => Promise.all([cart.add("pen", 2), cart.add("cup")]));
    const ordered = await route(cookie, async ({ cart }) => {
      await route(cookie, (tab) => Promise.all([tab.cart.add("pen"), tab.cart.add("ink")]));
      return await cart.clear();
    });
    expect(ordered.body).toEqual({ ink: 1, pen: 1 });
    const twice = await route(cookie, async ({ cart }) => [await cart.clear(), await cart.clear()]);
    expect(twice.body).toEqual([{}, {}]);
  });

  it("adds once when the response of the store is lost", async ({ expect }) => {
    const cookie = await newSession();
    let scripts = 0;
    const wrap = (port: RedisPort): RedisPort => ({
      ...port,
      async script(...call) {
        const reply = await port.script(...call);
        scripts += 1;
        if (scripts !== 2) return reply;
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      },
    });
    const { body } = await route(
      cookie,
      ({ cart }) => cart.add("pen"),
      fixture.newIsolate({ wrap }),
    );
    expect([body, scripts]).toEqual([{ pen: 1 }, 3]);
  });

  it("adds once for an idempotency key, even if the HTTP route has used it", async ({ expect }) => {
    const cookie = await newSession();
    const click = { idempotencyKey: "click" };
    await update(cookie, {
      changes: [{ kind: "add", name: "c:pen", value: 1 }],
      needsCart: true,
      caller: { ...click, scope: "cart/pen/add" },
    });
    const { body } = await route(cookie, async ({ cart }) => {
      await cart.add("cup", 1, click);
      return [await cart.add("pen", 1, click), cart.items];
    });
    expect(body).toEqual([{ pen: 1 }, { cup: 1, pen: 1 }]);
    const other = await route(cookie, ({ cart }) => cart.add("pen", 2, click));
    expect(other).toMatchObject({ status: 422, body: { code: "idempotency_mismatch" } });
  });

  it("rejects what the HTTP routes reject, and stays unchanged", async ({ expect }) => {
    const cookie = await newSession();
    const skus = Array.from({ length: SKUS_MAX }, (_, n) => `c:${n}` as const);
    await update(cookie, { changes: skus.map((name) => ({ kind: "set", name, value: "1" })) });
    const before = await items(cookie);
    const cases: [number, string, (current: CurrentSession) => unknown][] = [
      [409, "cart_full", ({ cart }) => cart.add("pen")],
      [422, "quantity_range", ({ cart }) => cart.add("0", 999)],
      [400, "bad_name", ({ cart }) => cart.add("a\tb")],
      [400, "bad_name", ({ cart }) => cart.set("..", 1)],
      [400, "bad_name", ({ cart }) => cart.remove(undefined as never)],
      [400, "bad_body", ({ cart }) => cart.add("0", 0)],
      [400, "bad_body", ({ cart }) => cart.add("0", -1_000)],
      [400, "bad_body", ({ cart }) => cart.add("0", "2" as never)],
      [400, "bad_body", ({ cart }) => cart.set("0", 0)],
      [400, "bad_body", ({ cart }) => cart.set("0", 1.5)],
      [400, "bad_body", ({ cart }) => cart.set("0", 1_000)],
      [400, "bad_header", ({ cart }) => cart.add("0", 1, { idempotencyKey: "" })],
      [400, "bad_header", ({ cart }) => cart.add("0", 1, { idempotencyKey: null as never })],
    ];
    for (const [status, code, work] of cases) {
      const body = { code, outcome: "unknown" };
      expect(await route(cookie, work), String(work)).toMatchObject({ status, body });
    }
    const caught = await route(cookie, ({ cart }) => cart.add("pen").catch(({ code }) => code));
    expect([caught.body, await items(cookie)]).toEqual(["cart_full", before]);
  });

  it("responds with 401 and no cookie if a login has replaced the session's cookie", async ({
    expect,
  }) => {
    const old = await newSession();
    const present = nextCookie(await rotate(old));
    const late = await route(old, async ({ cart }) => {
      await rotate(present, "login");
      await cart.add("pen");
    });
    expect(late).toMatchObject({ status: 401, body: { code: "no_session" }, cookie: undefined });
  });

  it("responds with 503 if the store fails after the read", async ({ expect }) => {
    const at = { ...fixture };
    const failing = ({ cart }: CurrentSession) => {
      at.request = dead.request;
      return cart.add("pen");
    };
    const body = { code: "store_unavailable", outcome: "unknown" };
    expect(await route(await newSession(), failing, at)).toMatchObject({ status: 503, body });
  });

  it("is changed after a route that took longer than a deadline, as fields are", async ({
    expect,
  }) => {
    const [cookie, slow] = [await newSession(), fixture.newIsolate()];
    const paying = async (current: CurrentSession) => {
      slow.setAhead(60_000);
      current.set("paid", true);
      return await current.cart.add("pen");
    };
    expect(await route(cookie, paying, slow)).toMatchObject({ status: 200, body: { pen: 1 } });
  });

  it("goes from a guest to the user who signs in", async ({ expect }) => {
    const app = new Hono()
      .use(sessionAt(fixture, { optional: true, guests: true }))
      .post("/cart", async (c) => {
        await signInAt(c, fixture, {
          userId: crypto.randomUUID(),
          guest: true,
        });
        return c.json((await c.get("session")?.cart.add("pen")) ?? null);
      })
      .post("/sign-in/:userId", async (c) => {
        const cart = c.get("session")?.cart;
        await signInAt(c, fixture, { ...c.req.param(), adopt: true });
        return c.json([cart?.items, await cart?.add("cup")]);
      });
    const post = (path: string, cookie = "") =>
      app.request(ORIGIN + path, { method: "POST", headers: headersOf(cookie) });
    const ann = await post("/sign-in/ann", cookieOf(await post("/cart")));
    expect(await ann.json()).toEqual([{ pen: 1 }, { cup: 1, pen: 1 }]);
    const bob = await post("/sign-in/bob", cookieOf(ann));
    expect(await bob.json()).toEqual([{}, { cup: 1 }]);
    expect(await items(cookieOf(bob) ?? "")).not.toHaveProperty("code");
    expect(await items(cookieOf(ann) ?? "")).toMatchObject({ code: "no_session" });
  });
});
