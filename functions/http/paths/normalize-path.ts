import { type MethodTable, routeFor } from "./allowed-methods.ts";

/**
 * Returns the path to route by. Two kinds of extra slash are dropped: leading ones from a base URL that ends in a slash
 * (`//leaderboard/…`), and a trailing one after a complete path (`/docs/`). Any other slash may mark a missing
 * parameter or be part of a key.
 */
export function normalizePath(request: Request, router: MethodTable, path: string): string {
  const begun = path.startsWith("//") ? path.replace(/^\/+/, "/") : path;
  if (!begun.endsWith("/") || begun === "/") return begun;
  const method = methodOf(request);
  const whole = begun.slice(0, -1);
  const route = routeFor(router, method, whole);
  const isComplete =
    route !== null && !/:[^/]*$/.test(route.path) && routeFor(router, method, `${begun}x`) === null;
  return isComplete ? whole : begun;
}

/** Returns the method to route by: GET for HEAD, as in Hono, and the requested method for a preflight. */
function methodOf({ method, headers }: Request): string {
  if (method === "OPTIONS") return headers.get("Access-Control-Request-Method") ?? "GET";
  return method === "HEAD" ? "GET" : method;
}
