import { Hono } from "hono";
import { describe, inject, it, vi } from "vitest";
import { resetIsolate } from "../../../../local/testing/reset-isolate.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { type Visitor, type WithSessionOptions, withSession } from "../../index.ts";
import { FRONT_END, ORIGIN, ownApp } from "../own-app.ts";
import { withPatientSessions } from "../patient-sessions.ts";

type Handler = (visitor: Visitor) => Response | Promise<Response>;

/** What SvelteKit's `redirect()` throws. */
const REDIRECT = { status: 303, location: "/home" };
/** What it throws in Next.js. */
const NEXT_REDIRECT = Object.assign(new Error("NEXT_REDIRECT"), {
  digest: "NEXT_REDIRECT;replace;/店;a=1/home;307;",
});
const VINEXT_REDIRECT = { digest: "NEXT_REDIRECT;;%2Fhome" };

/** A browser that keeps its cookie, and the Hono app of the same deployment. */
function open() {
  const hono = ownApp(inject("redis"));
  let cookie = "";
  async function send(handler: Handler, Origin = ORIGIN, options?: WithSessionOptions) {
    const request = new Request(ORIGIN, { method: "POST", headers: { Origin, Cookie: cookie } });
    const response = await withSession(request, hono.env, handler, options);
    const sent = response.headers.getSetCookie().findLast((line) => line.startsWith("__Host-sid="));
    cookie = sent?.split(";")[0] ?? cookie;
    return response;
  }
  const read = async () =>
    (await send(({ session }) => Response.json([session?.userId, session?.get("theme")]))).json();
  const signIn = () => send(signInThen(() => new Response()));
  return { hono, send, read, signIn, cookie: () => cookie };
}

const signInThen =
  (respond: () => Response): Handler =>
  async (visitor) => {
    await visitor.signInOrThrow({ userId: "ann" });
    visitor.session?.set("theme", "dark");
    return respond();
  };

const changeThen =
  (respond: () => Response, theme = "light"): Handler =>
  ({ session }) => {
    session?.set("theme", theme);
    return respond();
  };

const throwing = (value: unknown) => (): never => {
  throw value;
};

describe("withSession", () => {
  it("shares its cookie with the Hono middleware, and signs out", async ({ expect }) => {
    const { hono, send, read, signIn, cookie } = open();
    expect(await read()).toEqual([null, null]);
    await signIn();
    const first = cookie();
    expect([await read(), await hono.isOpen(first)]).toEqual([["ann", "dark"], true]);
    await send(async ({ session }) => Response.json((await session?.endOrThrow()) ?? null));
    expect([cookie(), await hono.isOpen(first)]).toEqual(["__Host-sid=", false]);
  });

  it.for([
    ["an immutable redirect", () => Response.redirect(`${ORIGIN}/home`, 303)],
    ["a thrown Response", throwing(Response.redirect(`${ORIGIN}/home`, 303))],
    ["a thrown redirect", throwing(REDIRECT)],
  ] as const)("signs in and saves with %s", async ([, respond], { expect }) => {
    const { send, read } = open();
    const { status, headers } = await send(signInThen(respond));
    expect([status, headers.get("Cache-Control")]).toEqual([303, "no-store"]);
    expect(headers.get("Location")).toMatch(/\/home$/);
    expect(await read()).toEqual(["ann", "dark"]);
  });

  it.for([NEXT_REDIRECT, VINEXT_REDIRECT, { digest: "NEXT_HTTP_ERROR_FALLBACK;404" }])(
    "turns $digest into an error that names withVisitor",
    async (thrown, { expect }) => {
      for (const handler of [throwing(thrown), signInThen(throwing(thrown))])
        await expect(open().send(handler)).rejects.toThrow("use withVisitor instead");
    },
  );

  it("keeps the handler's cookies, and leaves a shared response unchanged", async ({ expect }) => {
    const own = { "Set-Cookie": "lang=de", "Cache-Control": "public, max-age=60" };
    const shared = new Response(null, { headers: own });
    const { headers } = await open().send(signInThen(() => shared));
    expect(headers.getSetCookie()).toEqual([expect.stringMatching(/^__Host-sid=/), "lang=de"]);
    expect([headers.get("Cache-Control"), headers.get("Vary")]).toEqual(["no-store", "Cookie"]);
    expect([...shared.headers]).toEqual([...new Headers(own)]);
  });

  it.for([REDIRECT, { status: 403, body: { message: "Wrong code" } }])(
    "saves, and rethrows a $status that needs no cookie",
    async (redirect, { expect }) => {
      const { send, read, signIn } = open();
      await signIn();
      await expect(send(changeThen(throwing(redirect)))).rejects.toBe(redirect);
      expect(await read()).toEqual(["ann", "light"]);
    },
  );

  it("responds with a redirect that must carry a cookie", async ({ expect }) => {
    const { hono, send, signIn, cookie } = open();
    await signIn();
    const request = new Request(ORIGIN, { headers: { Cookie: cookie() } });
    const env = withPatientSessions({ ...hono.env, SESSION_COOKIE_DOMAIN: "shop.test" });
    const moved = await withSession(request, env, throwing(REDIRECT));
    expect(moved.headers.get("Set-Cookie")).toMatch(/^__Secure-sid=/);
    const { headers } = await send(async ({ session }) => {
      await session?.endOrThrow();
      throw REDIRECT;
    });
    expect([headers.get("Location"), cookie()]).toEqual(["/home", "__Host-sid="]);
  });

  it("has no session between a sign-out and the next sign-in", async ({ expect }) => {
    const { send, signIn } = open();
    await signIn();
    const response = await send(async (visitor) => {
      const saved = visitor.session;
      await saved?.endOrThrow();
      const between = [visitor.session, saved?.userId];
      await visitor.signInOrThrow({ userId: "bob" });
      return Response.json([...between, visitor.session?.userId]);
    });
    expect(await response.json()).toEqual([null, "ann", "bob"]);
  });

  it("names a missing env, as session() does", async ({ expect }) => {
    await expect(withSession(new Request(ORIGIN), undefined, () => new Response())).rejects.toThrow(
      /env, but got undefined.*cloudflare:workers/,
    );
    spyOnLog("error");
    const warn = spyOnLog("warn");
    resetIsolate();
    const { session } = await import("../../index.ts");
    await new Hono().use(session()).request(ORIGIN);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("c.env is missing"));
  });

  it("saves nothing after an error", async ({ expect }) => {
    const { send, read, signIn } = open();
    await signIn();
    const error = new Error("broken");
    await expect(send(changeThen(throwing(error)))).rejects.toBe(error);
    expect((await send(changeThen(() => new Response(null, { status: 500 })))).status).toBe(500);
    await expect(send(changeThen(() => undefined as never))).rejects.toThrow("return a Response");
    expect(await read()).toEqual(["ann", "dark"]);
  });

  it("logs a cookie that an error keeps from being sent", async ({ expect }) => {
    const log = spyOnLog("error");
    const { send, signIn } = open();
    await signIn();
    const rotating: Handler = async ({ session }) => {
      await session?.rotateOrThrow("login");
      throw new Error("broken");
    };
    await expect(send(rotating)).rejects.toThrow("broken");
    expect(log).toHaveBeenCalledWith(expect.stringContaining("cookie was not sent"));
  });

  it("responds with the error of a failed save or sign-in", async ({ expect }) => {
    spyOnLog("error");
    const { send, read, signIn } = open();
    await signIn();
    const theme = "x".repeat(17_000);
    const handlers: Handler[] = [
      changeThen(() => Response.redirect(ORIGIN), theme),
      changeThen(throwing(REDIRECT), theme),
      async (visitor) =>
        Response.json(await visitor.signInOrThrow({ userId: "bob", data: { theme } })),
    ];
    for (const handler of handlers) {
      const response = await send(handler);
      expect([response.status, response.headers.get("Location")]).toEqual([413, null]);
      expect(await response.json()).toMatchObject({ code: "too_large" });
    }
    expect(await read()).toEqual(["ann", "dark"]);
  });

  it("runs the handler only for an allowed origin", async ({ expect }) => {
    const { send } = open();
    const handler = vi.fn(() => new Response());
    expect((await send(handler, FRONT_END)).status).toBe(403);
    expect(handler).not.toHaveBeenCalled();
    expect((await send(handler, FRONT_END, { origins: [FRONT_END] })).status).toBe(200);
  });

  it("sends the cookie of a sign-in by a second copy of the package", async ({ expect }) => {
    vi.resetModules();
    const copy = await import("../../index.ts");
    expect(copy.withSession).not.toBe(withSession);
    const { hono, send, read, signIn, cookie } = open();
    await signIn();
    const app = new Hono().post("/", copy.session(), async (c) => {
      await copy.signInOrThrow(c, { userId: "bob" });
      return c.text("Welcome");
    });
    const init = { method: "POST", headers: { Origin: ORIGIN, Cookie: cookie() } };
    await send(() => app.request(ORIGIN, init, hono.env));
    expect(await read()).toEqual(["bob", null]);
  });
});
