/** A sign-in that fails leaves the visitor as she was, and one that succeeds ends her previous session. */
import { Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { describe, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { withSession } from "../../index.ts";
import { ORIGIN } from "../own-app.ts";
import { DOORS, type Handler, openShop, optional, route } from "./doors.ts";

const OPTIONS = { guests: true };
const cartOf: Handler = ({ session }) => Response.json(session?.cart.items ?? null);
const addPen: Handler = async ({ session }) => Response.json(await session?.cart.add("pen"));

async function guestWithPen() {
  const shop = openShop(inject("redis"));
  const guest = await shop.signedIn({ userId: "visitor", guest: true });
  await shop.post(new Hono().use(optional(OPTIONS)).all(route(addPen)) as never, guest);
  return { ...shop, guest };
}

describe.for(Object.entries(DOORS))("a sign-in behind %s", ([, door]) => {
  const signIn = (then: Handler, adopt = true) =>
    door(OPTIONS, async (visitor) => {
      await visitor.signInOrThrow({ userId: "ann", adopt });
      return await then(visitor);
    });
  const fail = () => Promise.reject(new Error("The audit log is down"));

  it.for([true, false])(
    "that fails leaves her the cookie and the cart (adopt: %s)",
    async (adopt, { expect }) => {
      const { post, guest } = await guestWithPen();
      const failed = await post(signIn(fail, adopt), guest);
      expect(failed.status).toBe(500);
      expect([guest, undefined]).toContain(failed.cookies.at(-1));
      expect((await post(door(OPTIONS, addPen), guest)).text).toBe('{"pen":2}');
      expect((await post(signIn(cartOf), guest)).text).toBe('{"pen":2}');
    },
  );

  it("that fails after a rotation and a second sign-in leaves no other session", async ({
    expect,
  }) => {
    const { post, guest, isOpen } = await guestWithPen();
    const created: string[] = [];
    const twice = door(OPTIONS, async (visitor) => {
      for (const userId of ["ann", "bob"])
        created.push(`__Host-sid=${(await visitor.signInOrThrow({ userId })).cookie}`);
      await visitor.session?.rotateOrThrow("periodic");
      return await fail();
    });
    expect([guest, undefined]).toContain((await post(twice, guest)).cookies.at(-1));
    expect(await Promise.all([...created, guest].map(isOpen))).toEqual([false, false, true]);
  });

  it("that fails sends the successor of a cookie that has been rotated", async ({ expect }) => {
    const { post, guest } = await guestWithPen();
    const rotate: Handler = async ({ session }) => {
      await session?.rotateOrThrow("periodic");
      return new Response(null);
    };
    const { cookies } = await post(door(OPTIONS, rotate), guest);
    expect(cookies).toHaveLength(1);
    const failing = signIn(() => Promise.reject(new HTTPException(500)));
    expect((await post(failing, guest)).cookies).toEqual(cookies);
  });

  it("that fails leaves her the session of another tenant", async ({ expect }) => {
    const { post, signedIn, isOpen } = openShop(inject("redis"));
    const north = await signedIn({ userId: "ann", tenant: "north" });
    const inSouth = door({ tenant: () => "south" }, async (visitor) => {
      await visitor.signInOrThrow({ userId: "ann" });
      return await fail();
    });
    const failed = await post(inSouth, north, { MULTI_TENANT: "true" });
    expect(failed.text).toBe("The audit log is down");
    expect([north, undefined]).toContain(failed.cookies.at(-1));
    expect(await isOpen(north)).toBe(true);
  });

  it("that succeeds ends the previous session, although the new one is never used", async ({
    expect,
  }) => {
    const { post, guest, isOpen } = await guestWithPen();
    expect((await post(signIn(cartOf), guest)).text).toBe('{"pen":1}');
    await expect.poll(() => isOpen(guest)).toBe(false);
  });

  it.for([
    ["first", [true, false]],
    ["second", [false, true]],
    ["each", [true, true]],
  ] as const)(
    "that is sent twice ends the session only if both fail: the %s does",
    async ([, failures], { expect }) => {
      const { post, guest, isOpen } = await guestWithPen();
      const bothSignedIn = Promise.withResolvers<void>();
      let cookie = "";
      const clicks: Promise<unknown>[] = [];
      for (const fails of failures) {
        const signedIn = Promise.withResolvers<void>();
        const click: Handler = async (visitor) => {
          cookie = (await visitor.signInOrThrow({ userId: "ann", adopt: true })).cookie;
          signedIn.resolve();
          await bothSignedIn.promise;
          return fails ? await fail() : await cartOf(visitor);
        };
        clicks.push(post(door(OPTIONS, click), guest));
        await signedIn.promise;
      }
      bothSignedIn.resolve();
      await Promise.all(clicks);
      const haveBothFailed = failures.every(Boolean);
      expect([await isOpen(`__Host-sid=${cookie}`), await isOpen(guest)]).toEqual([
        !haveBothFailed,
        haveBothFailed,
      ]);
    },
  );

  it("that is followed by a sign-out ends both sessions", async ({ expect }) => {
    const { post, guest, isOpen } = await guestWithPen();
    const signOut: Handler = async ({ session }) => {
      await session?.endOrThrow();
      return await fail();
    };
    await post(signIn(signOut), guest);
    expect(await isOpen(guest)).toBe(false);
  });
});

it("a sign-in is undone if withSession rethrows a 4xx, and has no store for the cookie", async ({
  expect,
}) => {
  const log = spyOnLog("error");
  const { env, guest, isOpen } = await guestWithPen();
  const forbidden = { status: 403 };
  let created = "";
  const request = new Request(ORIGIN, { headers: { Cookie: guest } });
  const signingIn = withSession(request, env, async (visitor) => {
    created = `__Host-sid=${(await visitor.signInOrThrow({ userId: "ann" })).cookie}`;
    throw forbidden;
  });
  await expect(signingIn).rejects.toBe(forbidden);
  expect([await isOpen(created), await isOpen(guest)]).toEqual([false, true]);
  expect(log).toHaveBeenCalledWith(expect.stringContaining("cookie was not sent"));
});

describe("an error that onError turns into a response", () => {
  const respondWith = async (status: number, handler: Handler) => {
    const { env, signedIn, post } = openShop(inject("redis"));
    const Cookie = await signedIn({ userId: "ann" });
    const app = new Hono()
      .use(optional())
      .all(route(handler))
      .onError((error) =>
        error.cause instanceof Response && error.message === ""
          ? error.cause
          : new Response(null, { status }),
      );
    const headers = { Cookie, Origin: "https://shop.test" };
    const response = await app.request("https://shop.test", { method: "POST", headers }, env);
    const next = response.headers.getSetCookie()[0]?.split(";")[0] ?? Cookie;
    const show: Handler = ({ session }) => Response.json([session?.userId, session?.get("n") ?? 0]);
    return JSON.parse(
      (await post(new Hono().use(optional()).all(route(show)) as never, next)).text,
    );
  };
  const redirect = () => new Response(null, { status: 303, headers: { Location: "/" } });

  it.for([
    [200, 1],
    [303, 1],
    [422, 1],
    [500, 0],
  ] as const)("with the status %i saves %i changes", async ([status, saved], { expect }) => {
    const guess: Handler = ({ session }) => {
      session?.set("n", 1);
      throw new Error("Wrong code");
    };
    expect(await respondWith(status, guess)).toEqual(["ann", saved]);
  });

  const signInAndThrow =
    (error: unknown): Handler =>
    async (visitor) => {
      await visitor.signInOrThrow({ userId: "bob" });
      visitor.session?.set("n", 1);
      throw error;
    };

  it.for([200, 303, 422])(
    "with the status %i still undoes a sign-in",
    async (status, { expect }) => {
      const error = new Error("The mail server said no", {
        cause: new Response(null, { status: 404 }),
      });
      expect(await respondWith(status, signInAndThrow(error))).toEqual(["ann", 0]);
    },
  );

  it("keeps a sign-in if it is a deliberate redirect", async ({ expect }) => {
    const thrown = new HTTPException(303, { res: redirect() });
    expect(await respondWith(303, signInAndThrow(thrown))).toEqual(["bob", 1]);
  });

  it("keeps a sign-in if it is the wrapper in which Hono 5 passes a thrown Response", async ({
    expect,
  }) => {
    const thrown = process.env["HONO"] === "4" ? new Error("", { cause: redirect() }) : redirect();
    expect(await respondWith(500, signInAndThrow(thrown))).toEqual(["bob", 1]);
  });
});
