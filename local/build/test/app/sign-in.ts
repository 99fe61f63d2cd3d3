import { patternsOf } from "edge-kv-patterns";
import { session, sessionStore, signInOrThrow } from "edge-kv-patterns/session-store";
import { type Context, Hono } from "hono";

const patterns = patternsOf(sessionStore);

async function signInAnn(c: Context): Promise<Response> {
  await signInOrThrow(c, { userId: "ann" });
  return Response.redirect(new URL("/me", c.req.url).href, 303);
}

export default new Hono()
  .get("/sign-in", session({ optional: true }), signInAnn)
  .get("/lone-sign-in", signInAnn)
  .get("/me", session(), (c) => c.text(c.get("session").userId))
  .get("/count", async (c) => c.json((await patterns(c.env).sessions("ann").list()).length))
  .onError((error, c) => c.text(error.message, 500));
