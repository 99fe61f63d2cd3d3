/**
 * @module
 * Sign-in in routes that return a Response that Hono has not created. The same tests run in Node and in workerd.
 */
import { type Context, Hono, type MiddlewareHandler } from "hono";
import { setCookie } from "hono/cookie";
import { HTTPException } from "hono/http-exception";
import { logger } from "hono/logger";
import { describe, it } from "vitest";
import type { SessionVariables } from "../../index.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { sessionAt, signInAt } from "./at-fixture.ts";

const ORIGIN = "https://shop.test";

/** Has its own cookies, and cache headers that would expose the session to other users. */
function ofLibrary(): Response {
  const headers = new Headers({ "Cache-Control": "public, max-age=60", Location: "/home" });
  for (const name of ["state", "theme"]) headers.append("Set-Cookie", `${name}=1; Path=/`);
  return new Response(null, { status: 302, headers });
}

/** A route's response after the sign-in, with the expected status and the cookies that must accompany the session's. */
const REPLIES: readonly [
  what: string,
  make: (c: Context) => Response,
  status: number,
  ...own: string[],
][] = [
  ["c.text", (c) => c.text("in"), 200],
  ["c.body", (c) => c.body(null, 204, { "Set-Cookie": "theme=1; Path=/" }), 204, "theme"],
  ["Response.json", () => Response.json({ ok: true }), 200],
  ["Response.redirect", () => Response.redirect(`${ORIGIN}/home`, 303), 303],
  ["a 304", () => new Response(null, { status: 304 }), 304],
  ["a stream", () => new Response(new Blob(["in"]).stream()), 200],
  ["a library's Response", ofLibrary, 302, "state", "theme"],
  [
    "an HTTPException of a library",
    () => {
      throw new HTTPException(302, { res: ofLibrary() });
    },
    302,
    "state",
    "theme",
  ],
];

/** The middleware in front of the route, with the cookie that it sets. */
function surroundings(fixture: Fixture): readonly [string, MiddlewareHandler, ...string[]][] {
  const isOpen: MiddlewareHandler = sessionAt(fixture, {
    onNoSession: (_, next) => next(),
  });
  return [
    ["a logger", logger(() => {})],
    [
      "a cookie that was set before",
      async (c, next) => {
        setCookie(c, "lang", "de");
        await next();
      },
      "lang",
    ],
    [
      "a cookie that is set afterwards",
      async (c, next) => {
        await next();
        setCookie(c, "lang", "de");
      },
      "lang",
    ],
    ["session()", isOpen],
  ];
}

/** @param database the Redis of the test run */
export function describeOwnResponse(
  runtime: string,
  database: { readonly url: string; readonly token: string },
): void {
  const fixture = createFixture(database);

  describe(`a sign-in in a route that returns a Response of its own, in ${runtime}`, () => {
    for (const [around, middleware, ...set] of surroundings(fixture)) {
      it(`sends all cookies behind ${around}`, async ({ expect }) => {
        const seen = new Map<string, unknown>();
        const requested = new Map<string, unknown>();
        for (const [what, make, status, ...own] of REPLIES) {
          const app = new Hono<{ Variables: Partial<SessionVariables> }>();
          app.use(middleware);
          app.post("/", async (c) => {
            await signInAt(c, fixture, { userId: "ann" });
            return make(c);
          });
          app.onError((error, c) =>
            error instanceof HTTPException ? error.getResponse() : c.text(error.message, 500),
          );
          const reply = await app.request(ORIGIN, { method: "POST", headers: { Origin: ORIGIN } });
          const cookies = reply.headers.getSetCookie().map((cookie) => cookie.split("=")[0]);
          seen.set(what, [reply.status, reply.headers.get("Cache-Control"), ...cookies.sort()]);
          requested.set(what, [status, "no-store", ...["__Host-sid", ...set, ...own].sort()]);
        }
        expect(seen).toEqual(requested);
      });
    }
  });
}
