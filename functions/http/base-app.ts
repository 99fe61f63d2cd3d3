import { Hono } from "hono";
import { getPath } from "hono/utils/url";
import type { DepsFor } from "../runtime/deps.ts";
import type { AppEnv } from "./app-env.ts";
import { unmatched } from "./not-found.ts";
import { normalizePath } from "./paths/normalize-path.ts";
import { problemOf } from "./problems/common-problems.ts";
import { requestMiddleware } from "./request-middleware.ts";
import { refused, respond } from "./respond.ts";

/**
 * An app without routes that has what is around each of them: deadline, stores, cost headers, problems.
 *
 * @param pathOf the path that decides, if it is not the one of the URL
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
    .onError((error, c) => respond(c, refused(c, problemOf(error, c.get("deps")))))
    .notFound((c) => unmatched(c, app.router, app.routes));
}
