import { Hono } from "hono";
import { beforeEach, describe, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { session, signInOrThrow, type Visitor, withSession } from "../../index.ts";
import { FIELDS_MAX } from "../../lifetime-policy.ts";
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
  /** Makes the change when the body is read. Returns a function that reads the flash message in another request. */
  async function stream(
    change: (visitor: Visitor, signOutElsewhere: () => Promise<unknown>) => unknown,
  ) {
    const { env, signedIn } = ownApp(inject("redis"));
    const Cookie = await signedIn({ userId: "ann", data: { flash: "Saved" } });
    const request = new Request(ORIGIN, { headers: { Cookie } });
    const signOutElsewhere = () =>
      withSession(new Request(request), env, async ({ session }) => {
        await session?.endOrThrow();
        return new Response();
      });
    const response = await serve(request, env, (visitor) => {
      const pull = async (controller: ReadableStreamDefaultController) => {
        await change(visitor, signOutElsewhere);
        controller.close();
      };
      return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }));
    });
    await response.text();
    const read = (next: Visitor) => Response.json(next.session?.get("flash") ?? null);
    return async () => (await serve(request, env, read)).json();
  }

  it("changes are saved, in order", async ({ expect }) => {
    const flash = await stream(async ({ session }) => {
      for (const text of ["first", "second", "last"]) {
        session?.set("flash", text);
        await Promise.resolve();
      }
    });
    await expect.poll(flash).toBe("last");
    expect(log).toEqual([]);
  });

  it("save() waits for a change that is being saved already", async ({ expect }) => {
    let failure: unknown;
    await stream(async ({ session }, signOutElsewhere) => {
      await signOutElsewhere();
      session?.set("flash", "late");
      await new Promise(setImmediate);
      failure = await session?.save();
    });
    expect(failure).toBe("no_session");
  });

  it("a change beyond the limits throws, and the others are saved", async ({ expect }) => {
    const flash = await stream(({ session }) => {
      session?.set("flash", "kept");
      expect(() => session?.set("flash", "x".repeat(17_000))).toThrow(
        expect.objectContaining({ code: "too_large" }),
      );
      for (let count = 1; count < FIELDS_MAX; count += 1) session?.set(`f${count}`, 1);
      expect(() => session?.set("extra", 1)).toThrow(
        expect.objectContaining({ code: "too_many_fields" }),
      );
    });
    await expect.poll(flash).toBe("kept");
    expect(log).toEqual([]);
  });

  it("a rotation or sign-in throws, and changes nothing", async ({ expect }) => {
    const flash = await stream(async (visitor) => {
      const message = "before the response starts";
      await expect(visitor.session?.rotateOrThrow("login")).rejects.toThrow(message);
      await expect(visitor.signInOrThrow({ userId: "bob" })).rejects.toThrow(message);
    });
    expect(await flash()).toBe("Saved");
  });
});
