/**
 * @module
 * Looks up routes in Hono's router, and normalizes a request's path before routing.
 */
import type { RouterRoute } from "hono/types";
import { getEndpointSpec } from "./hono-routes.ts";

/** The part of Hono's router that reports which methods a path has. */
export interface MethodTable {
  match(
    method: string,
    path: string,
  ): readonly [readonly (readonly [unknown, unknown])[], ...unknown[]];
}

/** Returns the endpoint route that matches a method and path, or null. */
export function routeFor(router: MethodTable, method: string, path: string): RouterRoute | null {
  const [handlers] = router.match(method, path);
  for (const [handler] of handlers) {
    const [, route] = handler as readonly [unknown, RouterRoute];
    if (getEndpointSpec(route) !== null) return route;
  }
  return null;
}

/**
 * Returns the path to route by. Two kinds of extra slash are dropped: leading ones from a base URL that ends in a slash
 * (`//leaderboard/…`), and a trailing one after a complete path (`/docs/`). Any other slash may mark a missing
 * parameter or be part of a key.
 */
export function normalizePath(request: Request, router: MethodTable, path: string): string {
  const trimmed = path.startsWith("//") ? path.replace(/^\/+/, "/") : path;
  if (!trimmed.endsWith("/") || trimmed === "/") return trimmed;
  const method = routingMethod(request);
  const withoutTrailingSlash = trimmed.slice(0, -1);
  const route = routeFor(router, method, withoutTrailingSlash);
  const isComplete =
    route !== null &&
    !/\/:[^/]*$/.test(route.path) &&
    routeFor(router, method, `${trimmed}x`) === null;
  return isComplete ? withoutTrailingSlash : trimmed;
}

/** Returns the method to route by: GET for HEAD, as in Hono, and the requested method for a preflight. */
function routingMethod({ method, headers }: Request): string {
  if (method === "OPTIONS") return headers.get("Access-Control-Request-Method") ?? "GET";
  return method === "HEAD" ? "GET" : method;
}
