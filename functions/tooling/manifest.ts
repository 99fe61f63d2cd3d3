import type { Context } from "hono";
import type { PatternId } from "../../shared/patterns.ts";
import type { Manifest } from "../../shared/tooling.ts";
import { VERSION } from "../../shared/version.ts";
import type { AppEnv } from "../http/app-env.ts";
import { callerByKey } from "../http/hono-routes.ts";
import { ErrorReply } from "../http/problems/problem.ts";
import { respond, toErrorResult } from "../http/respond.ts";

/** Responds with the manifest. It is not an endpoint, because any valid key may read it, whatever its scopes. */
export function manifestResponse(c: Context<AppEnv>, patterns: readonly PatternId[]): Response {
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
