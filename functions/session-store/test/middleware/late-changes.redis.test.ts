import { Hono } from "hono";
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
  /** Makes the change when the body is read. Returns a function that reads the flash message in another request. */
  async function stream(change: (visitor: Visitor) => unknown) {
    const { env, signedIn } = ownApp(inject("redis"));
    const Cookie = await signedIn({ userId: "ann", data: { flash: "Saved" } });
    const request = new Request(ORIGIN, { headers: { Cookie } });
    const response = await serve(request, env, (visitor) => {
      const pull = async (controller: ReadableStreamDefaultController) => {
        await change(visitor);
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
    await stream(async ({ session }) => {
      session?.set("flash", "x".repeat(17_000));
      await new Promise(setImmediate);
      failure = await session?.save();
    });
    expect(failure).toBe("too_large");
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
