import type { Context } from "hono";

/**
 * Returns the response headers in a form that can be modified in place. A route's response may be immutable or shared,
 * so `c.header` copies the response on every call. This function copies it only once.
 */
export function writableHeaders(c: Context): Headers {
  // Forces the copy by deleting a header that does not exist.
  c.header("Kv-None", undefined);
  return c.res.headers;
}
