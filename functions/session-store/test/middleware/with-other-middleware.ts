/**
 * @module
 * The session middleware in an app with other middleware around it. The same tests run in Node and in workerd.
 */
import { Hono } from "hono";
import { compress } from "hono/compress";
import { cors } from "hono/cors";
import { etag } from "hono/etag";
import { HTTPException } from "hono/http-exception";
import { requestId } from "hono/request-id";
import { secureHeaders } from "hono/secure-headers";
import { stream } from "hono/streaming";
import { describe, it } from "vitest";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import type { SessionVariables } from "../../index.ts";
import { SESSION_BYTES_MAX } from "../../lifetime-policy.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { sessionAt, signInAt } from "./at-fixture.ts";

const PAGE = "https://www.shop.example";
const API = "https://api.shop.example";

/** How many scripts of the current request reach the store. Any further ones fail. */
let reachable = Number.POSITIVE_INFINITY;

let fixture: Fixture;

function failing(port: RedisPort): RedisPort {
  return {
    ...port,
    async script(...call) {
      reachable -= 1;
      if (reachable >= 0) return await port.script(...call);
      throw new UpstreamError({
        dependency: "redis",
        fault: "circuit_open",
        outcome: "not_applied",
      });
    },
  };
}

const TOO_LARGE = "x".repeat(SESSION_BYTES_MAX);

interface ShopEnv {
  Variables: SessionVariables;
}

/** What a route did. */
const seen = { isCancelled: false };

const shop = new Hono<ShopEnv>();
shop.use(requestId(), cors({ origin: PAGE, credentials: true }), secureHeaders(), compress());
shop.post("/sign-in", async (c) => {
  await signInAt(c, fixture, { userId: "ann", origins: [PAGE] });
  return Response.redirect(`${API}/my/page`, 303);
});
shop.use("/my/*", (c, next) => sessionAt(fixture, { origins: [PAGE] })(c, next), etag());
shop.get("/my/page", (c) => c.json({ n: c.get("session").get("n") ?? null }));
shop.get("/my/own", () => new Response("own", { headers: { Vary: "Accept" } }));
shop.get("/my/elsewhere", () => Response.redirect(PAGE));
shop.post("/my/stream", (c) => {
  c.get("session").set("n", 1);
  return stream(c, async (out) => {
    for (const part of ["a", "b", "c"]) await out.write(part);
  });
});
shop.post("/my/large", (c) => {
  c.get("session").set("large", TOO_LARGE);
  const body = new ReadableStream({
    cancel() {
      seen.isCancelled = true;
    },
  });
  const headers = { "Content-Encoding": "br", "Content-Disposition": "attachment", ETag: '"1"' };
  return new Response(body, { headers: { ...headers, "CDN-Cache-Control": "max-age=60" } });
});
shop.post("/my/n/:n", (c) => {
  c.get("session").set("n", c.req.param("n"));
  return c.text("stored");
});
shop.post("/my/rotate", async (c) =>
  c.json((await c.get("session").rotateOrThrow("periodic")) ?? null),
);
shop.post("/my/broken", () => {
  throw new Error("broken");
});
shop.post("/my/teapot", () => {
  throw new HTTPException(418, { res: new Response("teapot", { status: 418 }) });
});
shop.onError((error, c) =>
  error instanceof HTTPException ? error.getResponse() : c.text("broken", 500),
);

interface Visit {
  readonly cookie?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const visit = (method: string, path: string, { cookie = "", headers = {} }: Visit = {}) =>
  shop.request(API + path, { method, headers: { Origin: PAGE, Cookie: cookie, ...headers } });

async function signedIn(): Promise<string> {
  const reply = await visit("POST", "/sign-in");
  const [cookie = ""] = reply.headers.getSetCookie();
  return cookie.split(";")[0] ?? "";
}

/** The headers of the other middleware that a response lacks. */
function lacking({ headers }: Response): string[] {
  const requested = {
    "Access-Control-Allow-Origin": PAGE,
    "Access-Control-Allow-Credentials": "true",
    "X-Request-Id": /^[0-9a-f-]{36}$/,
    "X-Frame-Options": "SAMEORIGIN",
    Vary: /Cookie.*Origin/,
  };
  return Object.entries(requested).flatMap(([name, value]) =>
    new RegExp(value).test(headers.get(name) ?? "") ? [] : `${name}: ${headers.get(name)}`,
  );
}

/** @param database the Redis of the test run */
export function describeWithOtherMiddleware(
  runtime: string,
  database: { readonly url: string; readonly token: string },
): void {
  fixture = createFixture(database, { wrap: failing });

  describe(`the session middleware among other middleware, in ${runtime}`, () => {
    const replies: [what: string, status: number, ask: (cookie: string) => Promise<Response>][] = [
      ["a page", 200, async (cookie) => visit("GET", "/my/page", { cookie })],
      ["a Response of the route's own", 200, async (cookie) => visit("GET", "/my/own", { cookie })],
      ["a redirect", 302, async (cookie) => visit("GET", "/my/elsewhere", { cookie })],
      ["a stream", 200, async (cookie) => visit("POST", "/my/stream", { cookie })],
      ["an error of the route", 500, async (cookie) => visit("POST", "/my/broken", { cookie })],
      ["an HTTPException", 418, async (cookie) => visit("POST", "/my/teapot", { cookie })],
      ["a missing session", 401, async () => visit("POST", "/my/n/1")],
      ["changes that are too large", 413, async (cookie) => visit("POST", "/my/large", { cookie })],
    ];
    for (const [what, status, ask] of replies) {
      it(`leaves their headers on the response to ${what}`, async ({ expect }) => {
        const reply = await ask(await signedIn());
        expect([reply.status, lacking(reply)]).toEqual([status, []]);
        expect(reply.headers.get("Cache-Control")).toBe("no-store");
        await reply.text();
      });
    }

    it("leaves them on the response to a store failure, and reports the request's outcome", async ({
      expect,
    }) => {
      const cookie = await signedIn();
      const reported = [];
      for (const [method, path, left] of [
        ["GET", "/my/page", 0],
        ["POST", "/my/n/1", 0],
        ["POST", "/my/n/1", 1],
      ] as const) {
        reachable = left;
        const reply = await visit(method, path, { cookie });
        reachable = Number.POSITIVE_INFINITY;
        const { code, outcome } = await reply.json<{ code: string; outcome?: string }>();
        reported.push([reply.status, code, outcome, lacking(reply)]);
      }
      expect(reported).toEqual([
        [503, "store_unavailable", undefined, []],
        [503, "store_unavailable", "not_applied", []],
        [503, "store_unavailable", "unknown", []],
      ]);
    });

    it("removes the content headers of a response that it replaces", async ({ expect }) => {
      seen.isCancelled = false;
      const reply = await visit("POST", "/my/large", { cookie: await signedIn() });
      expect(await reply.json()).toMatchObject({ code: "too_large", outcome: "unknown" });
      for (const name of ["Content-Encoding", "Content-Disposition", "ETag", "CDN-Cache-Control"]) {
        expect([name, reply.headers.get(name)]).toEqual([name, null]);
      }
      expect(seen.isCancelled).toBe(true);
    });

    it("stores what a route changes before its stream begins", async ({ expect }) => {
      const cookie = await signedIn();
      const reply = await visit("POST", "/my/stream", { cookie });
      expect(await reply.text()).toBe("abc");
      const page = await visit("GET", "/my/page", { cookie });
      expect(await page.json()).toEqual({ n: 1 });
    });

    it("sends a new cookie even with a 304", async ({ expect }) => {
      const cookie = await signedIn();
      const { headers } = await visit("GET", "/my/page", { cookie });
      await visit("POST", "/my/rotate", { cookie });
      const tag = { "If-None-Match": headers.get("ETag") ?? "" };
      const same = await visit("GET", "/my/page", { cookie, headers: tag });
      expect([same.status, same.headers.getSetCookie().length]).toEqual([304, 1]);
    });
  });
}
