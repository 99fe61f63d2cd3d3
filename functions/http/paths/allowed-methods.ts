import type { RouterRoute } from "hono/types";
import { getEndpointSpec } from "../hono-routes.ts";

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
