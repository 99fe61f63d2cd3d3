import { Hono } from "hono";
import { getPath } from "hono/utils/url";
import type { DepsFor } from "../runtime/deps.ts";
import type { AppEnv } from "./app-env.ts";
import { handleUnmatched } from "./not-found.ts";
import { toProblem } from "./problems/common-problems.ts";
import { requestMiddleware } from "./request-middleware.ts";
import { respond, toErrorResult } from "./respond.ts";
import { normalizePath } from "./route-lookup.ts";

/**
 * Creates an app with no routes yet, but with everything that routes share: the deadline, stores, cost headers and
 * error responses.
 * @param pathOf returns the path to route by, if it differs from the URL's path
 */
export function baseApp(
  depsFor: DepsFor,
  pathOf: (request: Request) => string | undefined = () => undefined,
): Hono<AppEnv> {
  const app: Hono<AppEnv> = new Hono<AppEnv>({
    getPath: (request) => normalizePath(request, app.router, pathOf(request) ?? getPath(request)),
  });
  return app
    .use(requestMiddleware(depsFor))
    .onError((error, c) => respond(c, toErrorResult(c, toProblem(error, c.get("deps")))))
    .notFound((c) => handleUnmatched(c, app.router, app.routes));
}
