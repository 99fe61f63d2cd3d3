/** What becomes of a session's changes when the route throws. */
import { EventEmitter, once } from "node:events";
import { Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { describe, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { session, signInOrThrow } from "../../index.ts";
import { SESSION_BYTES_MAX } from "../../lifetime-policy.ts";
import { describeThrown } from "../../middleware/thrown.ts";
import { DOORS, type Handler, openShop } from "./doors.ts";

const counting =
  (error: unknown): Handler =>
  ({ session }) => {
    session?.set("guesses", Number(session.get("guesses") ?? 0) + 1);
    throw error;
  };
const guesses: Handler = ({ session }) => Response.json(session?.get("guesses") ?? 0);

describe.for(Object.entries(DOORS))("a route behind %s", ([, door]) => {
  it.for([
    ["a 403", new HTTPException(403), "1"],
    [
      "a redirect",
      new HTTPException(303, { res: Response.redirect("https://shop.test", 303) }),
      "1",
    ],
    ["a 502", new HTTPException(502), "0"],
    ["another service's 429", Object.assign(new Error("busy"), { status: 429 }), "0"],
  ] as const)("that throws %s", async ([, error, saved], { expect }) => {
    const { signedIn, post } = openShop(inject("redis"));
    const cookie = await signedIn({ userId: "ann" });
    await post(door({}, counting(error)), cookie);
    expect((await post(door({}, guesses), cookie)).text).toBe(saved);
  });

  it("counts an attempt although the visitor has filled her cart", async ({ expect }) => {
    const { signedIn, post } = openShop(inject("redis"));
    const cookie = await signedIn({ userId: "ann" });
    const filling: Handler = async ({ session }) => {
      for (let item = 0; item < SESSION_BYTES_MAX / 256; item += 1)
        await session?.cart.add(String(item).padEnd(255, "x"));
      return Response.json(await session?.cart.add("a").catch(({ code }) => code));
    };
    expect((await post(door({}, filling), cookie)).text).toBe('"too_large"');
    expect((await post(door({}, counting(new HTTPException(403))), cookie)).status).toBe(403);
    expect((await post(door({}, guesses), cookie)).text).toBe("1");
  });

  const tooLarge = "x".repeat(SESSION_BYTES_MAX);
  const AFTER_SIGN_IN: Record<string, Handler> = {
    throws: () => Promise.reject(new Error("The mail server is down")),
    "cannot save": ({ session }) => Response.json(session?.set("needsCode", tooLarge) ?? null),
    "ignores a failed save()": async ({ session }) => {
      session?.set("needsCode", tooLarge);
      return Response.json(await session?.save());
    },
  };

  it.for(Object.entries(AFTER_SIGN_IN))(
    "that signs in and %s leaves no session",
    async ([, finish], { expect }) => {
      spyOnLog("error");
      const { post, isOpen } = openShop(inject("redis"));
      let created = "";
      const { cookies } = await post(
        door({}, async (visitor) => {
          created = (await visitor.signInOrThrow({ userId: "ann" })).cookie;
          return await finish(visitor);
        }),
      );
      expect(created).not.toBe("");
      expect(cookies.join()).not.toContain(created);
      expect(await isOpen(`__Host-sid=${created}`)).toBe(false);
    },
  );
});

it("a sign-in is undone if onNoSession throws", async ({ expect }) => {
  const app = new Hono().use(
    session({
      async onNoSession(c) {
        await signInOrThrow(c, { userId: "ann" });
        throw new Error("The mail server is down");
      },
    }),
  );
  expect(await openShop(inject("redis")).post(app)).toMatchObject({
    status: 500,
    cookies: [],
  });
});

it("a timeout in front of the check gets no cookie before the sign-in's changes are saved", async ({
  expect,
}) => {
  const steps = new EventEmitter();
  let routes: Promise<void> | undefined;
  const app = new Hono()
    .use(async (_, next) => {
      routes = next();
      await Promise.race([routes, once(steps, "marked")]);
      throw new HTTPException(504);
    })
    .all("*", session({ optional: true }), async (c) => {
      await signInOrThrow(c, { userId: "ann" });
      c.get("session")?.set("needsCode", true);
      steps.emit("marked");
      await once(steps, "mailed");
      return c.text("Enter your code");
    });
  const response = await openShop(inject("redis")).post(app);
  steps.emit("mailed");
  await routes;
  expect(response).toMatchObject({ status: 504, cookies: [] });
});

it("a framework's refusal is known by its shape", ({ expect }) => {
  class H3Error extends Error {
    static __h3_error__ = true;
    statusCode = 409;
  }
  const thrown = [
    new H3Error(),
    { status: 403, body: { message: "Wrong code" } },
    { type: "DataWithResponseInit", data: null, init: { status: 422 } },
    { status: 503, body: {} },
    "broken",
  ];
  const statuses = thrown.map((error) => describeThrown(error).response.status);
  expect(statuses).toEqual([409, 403, 422, 500, 500]);
});
