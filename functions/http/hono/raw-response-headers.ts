/**
 * @module
 * Replies that Hono has not made: a route returns `Response.json(…)`, or what an auth library has returned. Hono then drops
 * headers (honojs/hono#4992): all that `c.header` has set if nobody has read `c.res` before, and otherwise the cookies of the
 * Response if `c` has some.
 */
import type { Context } from "hono";

/** From here on a Response that replaces `c.res` leaves with the headers of `c`, and with the cookies of both. */
export function joinHeaders(c: Context): void {
  void c.res;
  if (Object.hasOwn(c, "res")) return;
  const res = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(c), "res");
  Object.defineProperty(c, "res", {
    configurable: true,
    get: () => res?.get?.call(c),
    set(reply: Response | undefined) {
      const own = reply?.headers.getSetCookie() ?? [];
      res?.set?.call(c, reply);
      const lost = own.filter((cookie) => !c.res.headers.getSetCookie().includes(cookie));
      for (const cookie of lost) c.res.headers.append("Set-Cookie", cookie);
    },
  });
}
