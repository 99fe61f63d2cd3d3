/** The option `allowOrigin`, wherever sessions take `origins`. */
import { type Context, Hono } from "hono";
import { beforeEach, describe, expect, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { isolateWide } from "../../../../shared/kernel/isolate-wide.ts";
import { session, signInOrThrow, type Visitor, withSession, withVisitor } from "../../index.ts";
import { FRONT_END, ORIGIN, ownApp } from "../own-app.ts";

const PREVIEW = "https://pr-7.shop.test";
const { env, signedIn } = ownApp(inject("redis"));

type Handler = (visitor: Pick<Visitor, "signInOrThrow">) => Promise<Response>;
const route = (handler: Handler) => (c: Context) =>
  handler({ signInOrThrow: (user) => signInOrThrow(c, user) });
const adopting =
  (options: object = {}): Handler =>
  async (visitor) => {
    await visitor.signInOrThrow({ userId: "ann", adopt: true, ...options });
    return new Response("admitted");
  };

/** In each of these, a guest signs in with `adopt`. */
const MIDDLEWARE = {
  session: (options: object, handler = adopting()) =>
    new Hono().all("*", session({ optional: true, ...options }), route(handler)),
  withSession: (options: object, handler = adopting()) =>
    new Hono().all("*", (c) => withSession(c.req.raw, c.env, handler, options)),
  withVisitor: (options: object, handler = adopting()) =>
    new Hono().all("*", (c) =>
      withVisitor({ headers: c.req.raw.headers, cookies: new Map() }, c.env, handler, options),
    ),
};
const DOORS = {
  ...MIDDLEWARE,
  "a sign-in": (options: object) =>
    new Hono().all("*", (_, next) => next(), route(adopting(options))),
};

async function statusOf(app: Hono, origin: string | null, method = "POST", more: object = {}) {
  const Cookie = await signedIn({ userId: crypto.randomUUID(), guest: true });
  const headers = { Cookie, Host: "shop.test", "Content-Type": "text/plain", ...more };
  const init = { method, headers: origin === null ? headers : { ...headers, Origin: origin } };
  return (await app.request(ORIGIN, init, env)).status;
}

beforeEach(() => isolateWide("warnings@1", () => new Set()).clear());

describe.for(Object.entries(DOORS))("`allowOrigin` of %s", ([, door]) => {
  it("admits an origin only if it returns true", async () => {
    const results = [true, Promise.resolve(true), false, Promise.resolve(false), PREVIEW, 1, null];
    const statuses = [];
    for (const result of results)
      statuses.push(await statusOf(door({ allowOrigin: () => result }), PREVIEW));
    expect(statuses).toEqual([200, 200, 403, 403, 403, 403, 403]);
  });

  it("gets the origin and the request", async () => {
    const calls = new Set();
    const allowOrigin = (origin: string, request: Context | Request) =>
      Boolean(calls.add(`${origin} ${("req" in request ? request.req : request).url}`));
    await statusOf(door({ allowOrigin }), PREVIEW);
    expect([...calls]).toEqual([`${PREVIEW} ${ORIGIN}/`]);
  });

  it("is not called for a malformed origin, or for one that is allowed anyway", async () => {
    const calls: string[] = [];
    const app = door({
      origins: [FRONT_END],
      allowOrigin: (origin: string) => calls.push(origin) > 0,
    });
    const malformed = [null, "null", "", "localhost", "pr-7.shop.test", `${PREVIEW}/`, "file://"];
    for (const origin of [...malformed, `${PREVIEW}, ${PREVIEW}`, "https://a@shop.test"])
      expect(await statusOf(app, origin), `${origin}`).toBe(403);
    expect([await statusOf(app, ORIGIN), await statusOf(app, FRONT_END)]).toEqual([200, 200]);
    expect(calls).toEqual([]);
  });

  it("admits nothing if it throws, is no function, or a wildcard replaces it", async () => {
    const failing = (options: object) => door(options).onError((_, c) => c.text("failed", 500));
    const allowOrigin = () => Promise.reject(new Error("lookup"));
    expect(await statusOf(failing({ allowOrigin }), PREVIEW)).toBe(500);
    for (const options of [{ allowOrigin: "*" }, { origins: ["https://*.shop.test"] }]) {
      const send = async () => await statusOf(failing(options), PREVIEW);
      expect(await send().catch(({ name }) => name)).toBeOneOf([500, "TypeError"]);
    }
  });
});

describe.for(Object.entries(MIDDLEWARE))("`allowOrigin` of %s", ([, door]) => {
  const allowOrigin = (origin: string) => origin === PREVIEW;

  it("does not apply to a sign-in that has its own rule", async () => {
    for (const own of [{ origins: [FRONT_END] }, { allowOrigin: () => false }])
      expect(await statusOf(door({ allowOrigin }, adopting(own)), PREVIEW)).toBe(403);
  });

  it("decides about a WebSocket, and warns only if it rejects one", async () => {
    const warn = spyOnLog("warn");
    const open = (origin: string) =>
      statusOf(door({ allowOrigin }), origin, "GET", { Upgrade: "websocket" });
    expect(await open(PREVIEW)).toBe(200);
    expect(warn).not.toHaveBeenCalled();
    expect(await open("https://blog.shop.test")).toBe(403);
  });
});
