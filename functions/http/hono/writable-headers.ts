import type { Context } from "hono";

/**
 * The headers of the response, to be changed in place. A route's response may be immutable or shared, so `c.header` copies it on
 * every call. This copies it once.
 */
export function writableHeaders(c: Context): Headers {
  // Deleting a header that does not exist has no other effect.
  c.header("Kv-None", undefined);
  return c.res.headers;
}
