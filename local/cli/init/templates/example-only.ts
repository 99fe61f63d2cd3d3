import type { MiddlewareHandler } from "hono";

const LOCAL_HOSTNAME = /^(?:(?:.+\.)?localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\])$/;

// Keeps an example route out of deployments. `edge-kv-patterns dev` and createTestApp set KV_EXAMPLES for you.
// To make a route your own, add your access checks and remove this middleware from it.
export const exampleOnly: MiddlewareHandler = async (c, next) => {
  const mode = String(c.env?.KV_EXAMPLES);
  const isLocal = LOCAL_HOSTNAME.test(new URL(c.req.url).hostname);
  if (mode === "true" || (mode === "local" && isLocal)) return await next();
  return c.text(
    'Not found. Examples are served on localhost under dev, or if KV_EXAMPLES is "true".',
    404,
  );
};
