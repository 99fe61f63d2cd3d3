import { type Context, Hono, type MiddlewareHandler } from "hono";
import { describe, inject, it } from "vitest";
import { session, signInOrThrow } from "../../index.ts";
import { ORIGIN, ownApp } from "../own-app.ts";

const optional = session({ optional: true });
const signOut: MiddlewareHandler = async (c, next) => {
  await c.get("session").endOrThrow();
  await next();
};
const signIn: MiddlewareHandler = async (c, next) => {
  await signInOrThrow(c, { userId: "bob" });
  await next();
};

describe("a Hono route after a sign-out", () => {
  it.for([
    ["has no optional session", [optional, signOut], "nobody"],
    ["can still read a required one", [session(), signOut], "ann"],
    ["can read one that is required behind an optional one", [optional, session(), signOut], "ann"],
    ["does not run if it requires one afterwards", [optional, signOut, session()], "no_session"],
    ["sees the next sign-in", [optional, signOut, signIn], "bob"],
  ] as const)("%s", async ([, middleware, shown], { expect }) => {
    const { env, signedIn } = ownApp(inject("redis"));
    const app = new Hono();
    for (const step of middleware) app.use(step as MiddlewareHandler);
    app.get("/", (c: Context) => c.text(c.get("session")?.userId ?? "nobody"));
    const response = await app.request(
      ORIGIN,
      { headers: { Cookie: await signedIn({ userId: "ann" }) } },
      env,
    );
    expect(await response.text()).toContain(shown);
    expect(response.headers.get("Set-Cookie")?.startsWith("__Host-sid=;")).toBe(shown !== "bob");
  });
});
