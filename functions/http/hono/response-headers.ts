/**
 * @module
 * Lets middleware set response headers reliably and cheaply, whatever kind of Response a route returns.
 */
import type { Context } from "hono";

/**
 * Preserves headers when a route returns a raw Response, such as `Response.json(…)` or one from an auth library. Hono
 * then drops headers (honojs/hono#4992): all those set with `c.header` if `c.res` was never read, and otherwise the
 * Response's cookies if `c` has any.
 *
 * After this call, a Response that replaces `c.res` keeps the headers of `c` and the cookies of both.
 */
export function preserveHeaders(c: Context): void {
  void c.res;
  if (Object.hasOwn(c, "res")) return;
  const res = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(c), "res");
  Object.defineProperty(c, "res", {
    configurable: true,
    get: () => res?.get?.call(c),
    set(reply: Response | undefined) {
      const responseCookies = reply?.headers.getSetCookie() ?? [];
      res?.set?.call(c, reply);
      const droppedCookies = responseCookies.filter(
        (cookie) => !c.res.headers.getSetCookie().includes(cookie),
      );
      for (const cookie of droppedCookies) c.res.headers.append("Set-Cookie", cookie);
    },
  });
}

/**
 * Returns the response headers in a form that can be modified in place. A route's response may be immutable or shared,
 * so `c.header` copies the response on every call. This function copies it only once.
 */
export function writableHeaders(c: Context): Headers {
  // Forces the copy by deleting a header that does not exist.
  c.header("Kv-None", undefined);
  return c.res.headers;
}
