/**
 * @module
 * `/protected` demonstrates the middleware. It is a plain Hono route, and is available only over HTTP.
 */
import type { Hono } from "hono";
import type { AppEnv } from "../../http/app-env.ts";
import { toHono, validationMiddleware } from "../../http/hono-routes.ts";
import { respond, toErrorResult } from "../../http/respond.ts";
import type { InlinePolicy } from "../inline/inline-policies.ts";
import { rateLimit } from "../middleware.ts";
import { createContext } from "./call-context.ts";
import { PROTECTED } from "./endpoints.ts";
import { reject } from "./problems.ts";
import { rateLimitingRoutes } from "./routes.ts";

const PROTECTED_POLICY: InlinePolicy = {
  name: "protected",
  algorithm: "gcra",
  limit: 100,
  windowMs: 60_000,
  burst: 100,
  onError: "closed",
};

/** All routes of the limiter, and `/protected`. */
export function routesWithProtected(): Hono<AppEnv> {
  return toHono(rateLimitingRoutes).get(
    "/protected",
    validationMiddleware(PROTECTED),
    rateLimit<AppEnv>({
      access: (c) => createContext(c.get("call")),
      policies: [PROTECTED_POLICY],
      apiKey: (c) => c.get("call").principal.keyId,
      onLimited: (c, retryAfterMs) =>
        respond(c, toErrorResult(c, reject("rate_limited", { retryAfterMs }))),
    }),
    (c) => c.json({ ok: true }, 200),
  );
}
