/**
 * @module
 * The routes of the tooling mount: the patterns' own endpoints, the backup routes and the manifest. All of them require
 * an API key.
 */
import { type Context, Hono, type MiddlewareHandler } from "hono";
import { isPatternId } from "../../shared/config/scopes-and-tenants.ts";
import type { PatternId } from "../../shared/patterns.ts";
import { MANIFEST_PATH, type Manifest } from "../../shared/tooling.ts";
import { VERSION } from "../../shared/version.ts";
import { backupRoutes } from "../backup-routes.ts";
import type { AppEnv } from "../http/app-env.ts";
import { type Endpoint, mapSpec, withPrefix } from "../http/endpoint.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { callerByKey, toHono } from "../http/hono-routes.ts";
import { bundledTenants } from "../http/mountable-routes.ts";
import { listRoutes } from "../http/not-found.ts";
import { notFound, toProblem } from "../http/problems/common-problems.ts";
import { ErrorReply } from "../http/problems/problem.ts";
import { respond, toErrorResult } from "../http/respond.ts";
import { NotConfigured } from "../runtime/not-configured.ts";
import type { TenantSource } from "../runtime/tenant-source.ts";

/** Runs before routing, so that a caller without a key cannot even tell which patterns are served. */
const requireApiKey: MiddlewareHandler<AppEnv> = async (c, next) => {
  let caller: ReturnType<typeof callerByKey>;
  try {
    caller = callerByKey(c);
  } catch (error) {
    if (!(error instanceof NotConfigured)) throw error;
    // A Worker may be deployed without keys on purpose, so anonymous callers must not be able to trigger its alert.
    const result = toErrorResult(c, toProblem(error, c.get("deps")));
    return respond(c, { ...result, error, alertOutcome: null });
  }
  return caller instanceof ErrorReply ? respond(c, toErrorResult(c, caller)) : await next();
};

/** Neither a ticket nor a session cookie stands in for the scope of an API key here. */
function withScopeRequired(endpoint: Endpoint): Endpoint {
  return mapSpec(endpoint, ({ guest: _, ...spec }) => ({
    ...spec,
    scope: spec.scope ?? (spec.mutates ? "write" : "read"),
  }));
}

export function toolingRoutes(patterns: readonly Pattern<string>[]): Hono<AppEnv> {
  const byId = new Map(patterns.map((pattern) => [pattern.id, pattern]));
  const getTenantSource = (id: string) => byId.get(id)?.tenants as TenantSource | undefined;
  const app = new Hono<AppEnv>();
  const endpoints = [
    ...backupRoutes(() => app.routes, {
      stores: getTenantSource("bloom-sstable"),
      items: getTenantSource("cache-aside"),
      bundledItems: bundledTenants.get("cache-aside"),
      shards: getTenantSource("sharding-replica"),
    }),
    ...[...byId.values()].flatMap(({ id, endpoints }) =>
      withPrefix(`/${id}`, endpoints() as readonly Endpoint[]),
    ),
  ];
  return app
    .use(requireApiKey)
    .use(async (c, next) => {
      const [, id = ""] = c.req.path.split("/", 2);
      if (!isPatternId(id) || byId.has(id)) return await next();
      const advice = `This Worker does not serve ${id}. Add it to the \`patterns\` of its tooling mount. ${listRoutes(c.req.path, app.routes)}`;
      return respond(c, toErrorResult(c, notFound(advice)));
    })
    .get(MANIFEST_PATH, (c) => manifestResponse(c, [...byId.keys()].filter(isPatternId)))
    .route("/", toHono(endpoints.map(withScopeRequired)));
}

/** Responds with the manifest. It is not an endpoint, because any valid key may read it, whatever its scopes. */
function manifestResponse(c: Context<AppEnv>, patterns: readonly PatternId[]): Response {
  const caller = callerByKey(c);
  if (caller instanceof ErrorReply) return respond(c, toErrorResult(c, caller));
  const { instance, isWithoutRedis, faults } = c.get("deps").config;
  const manifest: Manifest = {
    patterns,
    version: VERSION,
    instance,
    tenant: caller.tenant,
    scopes: [...caller.scopes],
    databases: { redis: !isWithoutRedis, postgres: faults.postgres?.kind !== "unset" },
  };
  return Response.json(manifest);
}
