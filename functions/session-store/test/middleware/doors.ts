/**
 * @module
 * One handler behind each kind of check, and a browser that posts to it.
 */
import { type Context, Hono } from "hono";
import type { TestAddress } from "../../../../shared/testing/patient-redis.ts";
import type { AnyEnv } from "../../../http/hono/callbacks.ts";
import { session, signInOrThrow, type Visitor, withSession, withVisitor } from "../../index.ts";
import { ORIGIN, ownApp } from "../own-app.ts";

export type Handler = (visitor: Visitor) => Response | Promise<Response>;

export const route = (handler: Handler) => (c: Context) =>
  handler({
    get session() {
      return c.get("session");
    },
    signInOrThrow: (user) => signInOrThrow(c, user),
  });

export const optional = (options: object = {}) => session({ optional: true, ...options });

/** Calls `withVisitor` as a framework would: with a copy of the headers, and a cookie store that writes to the response. */
export function visit(c: Context, handler: Handler, options: object = {}): Promise<Response> {
  const stored = new Map<string, string>();
  const cookies = {
    get: (name: string) => stored.get(name),
    set(name: string, value: string) {
      stored.set(name, value);
      c.header("Set-Cookie", `${name}=${value}`);
    },
  };
  const request = { headers: new Headers(c.req.raw.headers), cookies };
  return withVisitor(request, c.env, handler, options).then((own) => c.newResponse(own.body, own));
}

/** Each way to put `options` in front of a handler. */
export const DOORS: Record<string, (options: object, handler: Handler) => Hono> = {
  session: (options, handler) => new Hono().use(optional(options)).all(route(handler)) as never,
  withSession: (options, handler) =>
    new Hono().all("*", (c) => withSession(c.req.raw, c.env, handler, options)),
  withVisitor: (options, handler) => new Hono().all("*", (c) => visit(c, handler, options)),
};

export function openShop(redis: TestAddress, variables: object = {}) {
  const own = ownApp(redis, variables);
  return {
    ...own,
    /** Returns the response, with its cookies as `name=value`. An error that is no response becomes a 500 with its message. */
    async post(app: Hono<AnyEnv>, Cookie = "", bindings = {}) {
      const headers = { Cookie, Origin: ORIGIN, Host: new URL(ORIGIN).host };
      const env = Object.assign(own.env, bindings);
      const response = await app
        .onError(showError)
        .request(ORIGIN, { method: "POST", headers }, env);
      const cookies = response.headers.getSetCookie().map((line) => line.split(";")[0] ?? "");
      return { status: response.status, text: await response.text(), cookies };
    },
  };
}

export function showError(error: Error, c: Context): Response {
  if (!("getResponse" in error && typeof error.getResponse === "function"))
    return c.text(error.message, 500);
  const response: Response = error.getResponse();
  return c.newResponse(response.body, response);
}
