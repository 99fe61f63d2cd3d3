/**
 * @module
 * `POST /rate-limiting/upstash`: a route behind `@upstash/ratelimit`, which the load lab measures beside our limiter. Only the
 * service has it, so that `rateLimiting()` does not bundle the SDK.
 */
import { Ratelimit } from "@upstash/ratelimit";
import { Hono } from "hono";
import * as z from "zod";
import { after, raceTimeout, TimedOut } from "../../../shared/kernel/time.ts";
import { storeKey } from "../../../shared/redis/keys.ts";
import type { AppEnv } from "../../http/app-env.ts";
import type { Call, EndpointSpec } from "../../http/endpoint.ts";
import { validationMiddleware } from "../../http/hono-routes.ts";
import { respond, toErrorResult } from "../../http/respond.ts";
import { missingStore } from "../../runtime/deps.ts";
import { LIMIT_HEADERS } from "../http/endpoints.ts";
import { reject } from "../http/problems.ts";
import { ProtectedReply } from "../http/schema.ts";
import { sdkMiddleware } from "./middleware.ts";
import type { SdkLimiter } from "./options.ts";
import { sdkRedis, timeoutError } from "./sdk.ts";

const LIMIT = 100;
const WINDOW_MS = 60_000;

const Query = z.strictObject({
  key: z.string().min(1).max(256).optional().meta({
    description: "The caller to count, within your tenant. Default: your API key",
  }),
});

const UPSTASH: EndpointSpec = {
  operation: "rate-limiting.upstash",
  summary:
    "An example of a route behind @upstash/ratelimit: 100 requests per minute for each key, in a sliding window. Needs Redis",
  scope: "write",
  mutates: true,
  query: Query,
  replies: {
    200: { description: "The request was allowed", schema: ProtectedReply, headers: LIMIT_HEADERS },
  },
  problems: { 429: ["rate_limited"], 503: ["limiter_unavailable"] },
};

export function upstashRoute(): Hono<AppEnv> {
  return new Hono<AppEnv>().post(
    "/upstash",
    validationMiddleware(UPSTASH),
    sdkMiddleware<AppEnv>(
      {
        windowMs: WINDOW_MS,
        onError: "closed",
        apiKey: (c) => {
          const { query, principal } = c.get("call");
          const { key } = Query.parse(query);
          return key === undefined ? `api-key:${principal.keyId}` : `key:${key}`;
        },
        onLimited: (c, retryAfterMs) =>
          respond(c, toErrorResult(c, reject("rate_limited", { retryAfterMs }))),
      },
      (c) => createTenantLimiter(c.get("call")),
      (c) => c.get("call").principal.tenant,
    ),
    (c) => c.json({ ok: true }, 200),
  );
}

const clients = new WeakMap<object, ReturnType<typeof sdkRedis>>();

/** The tenant's limiter. Its calls respect the request's deadline and count in `Kv-Cost`. */
function createTenantLimiter({ deps, principal: { tenant } }: Call): SdkLimiter {
  const { config, traffic, attempts } = deps;
  if (config.redis === null || config.faults.instance !== null) throw missingStore(config, "redis");
  const redis = clients.get(config) ?? sdkRedis(config.redis);
  clients.set(config, redis);
  const space = { instance: config.instance, pattern: "rate-limiting", node: null, tenant };
  const ratelimit = new Ratelimit({
    redis,
    limiter: Ratelimit.slidingWindow(LIMIT, `${WINDOW_MS} ms`),
    prefix: storeKey(space, "upstash"),
    timeout: 0,
    ephemeralCache: false,
  });
  return {
    limit: (...request) =>
      traffic
        .run("redis", () =>
          raceTimeout(after, attempts.deadline.remainingMs(), ratelimit.limit(...request)),
        )
        .catch((error: unknown) => {
          throw error instanceof TimedOut ? timeoutError() : error;
        }),
  };
}
