/**
 * @module
 * The response when no endpoint matches: 405 if the path exists with another method (204 for OPTIONS), else 404.
 */
import type { Context } from "hono";
import type { RouterRoute } from "hono/types";
import type { AppEnv } from "./app-env.ts";
import type { EndpointSpec } from "./endpoint.ts";
import { getEndpointSpec } from "./hono-routes.ts";
import { type MethodTable, routeFor } from "./paths/allowed-methods.ts";
import { pathHints } from "./paths/path-hints.ts";
import { methodNotAllowed, notFound } from "./problems/common-problems.ts";
import { respond, toErrorResult } from "./respond.ts";

const METHODS = ["GET", "PUT", "POST", "PATCH", "DELETE"] as const;

/** @param routes all routes of the app, used to suggest the one that the caller meant */
export function unmatched(
  c: Context<AppEnv>,
  router: MethodTable,
  routes: readonly RouterRoute[] = [],
): Response {
  const specs = METHODS.map((method) => specFor(router, method, c.req.path));
  const supported = METHODS.filter((_, index) => specs[index] !== null);
  if (supported.length === 0)
    return respond(c, toErrorResult(c, notFound(pathHints(c.req.path, routes))));
  if (takesCookie(c, specs)) c.set("isCookiePreflight", true);
  const allowed = [...supported, ...(supported.includes("GET") ? ["HEAD"] : []), "OPTIONS"];
  if (c.req.method !== "OPTIONS") return respond(c, toErrorResult(c, methodNotAllowed(allowed)));
  return c.body(null, 204, { Allow: allowed.join(", ") });
}

/**
 * For a preflight, the requested method decides, because a path may take a cookie for one method and an API key for
 * another.
 */
function takesCookie(c: Context<AppEnv>, specs: readonly (EndpointSpec | null)[]): boolean {
  const requestedMethod = c.req.header("Access-Control-Request-Method");
  return specs.some(
    (spec, index) =>
      spec?.credential !== undefined &&
      (requestedMethod === undefined || METHODS[index] === requestedMethod),
  );
}

function specFor(router: MethodTable, method: string, path: string): EndpointSpec | null {
  const route = routeFor(router, method, path);
  return route === null ? null : getEndpointSpec(route);
}
