import { type MethodTable, routeFor } from "./allowed-methods.ts";

/**
 * The path that routes a request. Two slashes too many are dropped: those that a base URL with a slash at its end leaves in
 * front (`//leaderboard/…`), and one behind a path that is complete (`/docs/`). Any other may stand for a parameter that
 * is missing, or belong to a key.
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

/** The one whose route decides: Hono answers HEAD as GET, and a preflight asks for another. */
function methodOf({ method, headers }: Request): string {
  if (method === "OPTIONS") return headers.get("Access-Control-Request-Method") ?? "GET";
  return method === "HEAD" ? "GET" : method;
}
