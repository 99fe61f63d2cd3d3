import { type Context, Hono } from "hono";
import { beforeEach, describe, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { session, signInOrThrow, type Visitor, withSession } from "../../index.ts";
import { ORIGIN, ownApp } from "../own-app.ts";

let log: string[] = [];
beforeEach(() => {
  log = [];
  spyOnLog("error").mockImplementation((line) => void log.push(line));
});

const inHono: typeof withSession = async ({ url, headers }, env, handler) =>
  await new Hono()
    .get("/", session({ optional: true }), (c) =>
      handler({ session: c.get("session"), signInOrThrow: (user) => signInOrThrow(c, user) }),
    )
    .request(url, { headers }, Object(env));

describe.for([
  ["withSession", withSession],
  ["session()", inHono],
] as const)("while a response of %s streams", ([, serve]) => {
  /** Makes the change when the body is read. Returns the flash message that the next request finds. */
  async function stream(change: (visitor: Visitor) => unknown, isSignedIn = true) {
    const { env, signedIn } = ownApp(inject("redis"));
    const Cookie = isSignedIn ? await signedIn({ userId: "ann", data: { flash: "Saved" } }) : "";
    const request = new Request(ORIGIN, { headers: { Cookie } });
    const response = await serve(request, env, (visitor) => {
      const pull = async (controller: ReadableStreamDefaultController) => {
        await change(visitor);
        controller.close();
      };
      return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }));
    });
    await response.text();
    return (
      await serve(request, env, (next) => Response.json(next.session?.get("flash") ?? null))
    ).json();
  }

  it("lost changes are logged once", async ({ expect }) => {
    const flash = await stream((visitor) => {
      visitor.session?.unset("flash");
      visitor.session?.set("theme", "dark");
    });
    expect([flash, log]).toEqual(["Saved", [expect.stringContaining("session.save()")]]);
  });

  it("save() stores a change, and nothing is logged", async ({ expect }) => {
    const flash = await stream(async (visitor) => {
      visitor.session?.unset("flash");
      await visitor.session?.save();
    });
    expect([flash, log]).toEqual([null, []]);
  });

  it("the lost cookie of a rotation or sign-in is logged", async ({ expect }) => {
    await stream((visitor) => visitor.session?.rotateOrThrow("login"));
    await stream((visitor) => visitor.signInOrThrow({ userId: "bob" }), false);
    expect(log).toEqual(Array(2).fill(expect.stringContaining("does not get the new cookie")));
  });
});

it("a change that an outer session() will save is not logged", async ({ expect }) => {
  const app = new Hono()
    .use(session({ optional: true }), async (c: Context, next) => {
      await next();
      c.get("session").set("theme", "dark");
    })
    .get("/", session({ optional: true }), async (c) =>
      c.json(await signInOrThrow(c, { userId: "ann" })),
    );
  const { status } = await app.request(ORIGIN, {}, ownApp(inject("redis")).env);
  expect([status, log]).toEqual([200, []]);
});
