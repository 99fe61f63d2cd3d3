/**
 * @module
 * Middleware around every request. Before the handler it sets up the deadline and the stores; afterwards it adds the
 * request id, cost and timing headers, records metrics, and logs a sample.
 *
 * Each header that is read or set is a call into the runtime, and those are the most expensive part of this file.
 */
import type { Context, MiddlewareHandler } from "hono";
import { matchedRoutes } from "hono/route";
import { LOG_SAMPLE_INTERVAL } from "../../shared/config/log-sample.ts";
import type { StoreUsage } from "../../shared/kernel/store-calls/store-traffic.ts";
import { clock, type Deps, type DepsFor } from "../runtime/deps.ts";
import { logSample } from "../runtime/log.ts";
import { UNMATCHED } from "../runtime/metrics/registry.ts";
import type { AppEnv } from "./app-env.ts";
import { applyCors, applySessionCors } from "./cors.ts";
import { getEndpointSpec } from "./hono-routes.ts";
import { neededNoStore, ownRequests } from "./metrics/own-calls.ts";
import { recordMetrics } from "./perform.ts";
import { badHeader, uriTooLong } from "./problems/common-problems.ts";
import type { ErrorReply } from "./problems/problem.ts";
import { DEADLINE, DEADLINE_MS_DEFAULT, SENT_AT } from "./request/headers.ts";
import { deadlineAfterTransit } from "./request/sent-at.ts";
import { respond, toErrorResult } from "./respond.ts";

/**
 * Half of the platform's limit (Workers limits, "URL size"), so that the error comes from this service rather than the
 * platform.
 */
const URL_CHARACTERS_MAX = 8_192;

export function requestMiddleware(depsFor: DepsFor): MiddlewareHandler<AppEnv> {
  return async function requestMiddleware(c, next) {
    const startedAtMs = performance.now();
    const deadlineMs = parseDeadline(c);
    const deps = depsFor(c.env, {
      deadlineMs: typeof deadlineMs === "number" ? deadlineMs : DEADLINE_MS_DEFAULT,
      waitUntil: (work) => c.executionCtx.waitUntil(work),
      operation: () => operationName(c),
    });
    const { url } = c.req;
    c.set("deps", deps);
    c.set("url", url);
    if (url.length > URL_CHARACTERS_MAX) {
      c.res = respond(c, toErrorResult(c, uriTooLong(URL_CHARACTERS_MAX)));
    } else if (typeof deadlineMs !== "number") {
      // The endpoint decides which origins may read the rejection. A browser corrects its clock from it.
      const spec = matchedRoutes(c).map(getEndpointSpec).find(Boolean);
      if (spec) c.set("endpoint", spec);
      c.res = respond(c, toErrorResult(c, deadlineMs));
    } else await next();

    setHeaders(c, deps);
    const outcome = c.get("performed") ?? { status: c.res.status, code: null, error: c.error };
    const operation = operationName(c);
    const durationMs = performance.now() - startedAtMs;
    const isOwnCall = ownRequests.has(c.req.raw) && !neededNoStore(deps.traffic, outcome);
    recordMetrics(deps, operation, outcome, durationMs, isOwnCall);
    const { status, code } = outcome;
    if (status < 500 && deps.random() < 1 / LOG_SAMPLE_INTERVAL) {
      const { requestId, tenant } = deps;
      logSample({ requestId, operation, tenant, status, code, durationMs });
    }
  };
}

/** Returns the time that the request has from now on, or its rejection. */
function parseDeadline(c: Context<AppEnv>): number | ErrorReply {
  const header = c.req.header(DEADLINE.name);
  if (header !== undefined && !DEADLINE.pattern.test(header))
    return badHeader({ at: `header.${DEADLINE.name}`, message: DEADLINE.rule });
  const deadlineMs = Number(header ?? DEADLINE_MS_DEFAULT);
  const sentAt = c.req.method === "GET" ? undefined : c.req.header(SENT_AT.name);
  if (sentAt === undefined) return deadlineMs;
  return deadlineAfterTransit({ sentAt, deadlineMs, nowMs: clock() });
}

function operationName(c: Context<AppEnv>): string {
  return c.get("endpoint")?.operation ?? UNMATCHED;
}

function setHeaders(c: Context<AppEnv>, { requestId, config, traffic }: Deps): void {
  const [spent, objectTrips] = [traffic.spent(), traffic.objectTrips()];
  const { headers } = c.res;
  headers.set("Kv-Request-Id", requestId);
  headers.set("Kv-Time", `${Math.floor(clock())}`);
  headers.set("Kv-Cost", `trips=${spent.trips}, requests=${spent.requests}`);
  if (objectTrips > 0) headers.set("Kv-Object-Trips", String(objectTrips));
  headers.set("Server-Timing", serverTiming(spent));
  headers.set("X-Content-Type-Options", "nosniff");
  if (!headers.has("Cache-Control")) headers.set("Cache-Control", "no-store");
  if (config.durability === "single-database" && !config.isWithoutRedis) {
    headers.set("Kv-Durability", "single-database");
  }
  if (c.get("endpoint")?.credential !== undefined || c.get("isCookiePreflight")) {
    applySessionCors(c, config.sessionOrigins);
  } else if (config.corsOrigins.length > 0) applyCors(c, config.corsOrigins);
}

function serverTiming({ durationMs }: StoreUsage): string {
  const { redis = 0, postgres = 0, "durable-object": object = 0 } = durationMs;
  return `redis;dur=${roundToTenths(redis)}, db;dur=${roundToTenths(postgres)}, do;dur=${roundToTenths(object)}`;
}

function roundToTenths(ms: number): number {
  return Math.round(ms * 10) / 10;
}
