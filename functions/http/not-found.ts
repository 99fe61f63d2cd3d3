/**
 * @module
 * The response when no endpoint matches: 405 if the path exists with another method (204 for OPTIONS), else 404.
 */
import type { Context } from "hono";
import type { RouterRoute } from "hono/types";
import * as z from "zod";
import type { AppEnv } from "./app-env.ts";
import type { EndpointSpec } from "./endpoint.ts";
import { getEndpointSpec } from "./hono-routes.ts";
import { methodNotAllowed, notFound } from "./problems/common-problems.ts";
import { respond, toErrorResult } from "./respond.ts";
import { type MethodTable, routeFor } from "./route-lookup.ts";

const METHODS = ["GET", "PUT", "POST", "PATCH", "DELETE"] as const;

/** @param routes all routes of the app, used to suggest the one that the caller meant */
export function handleUnmatched(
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
 * Whether the request is for an endpoint that takes a cookie. For a preflight, only the requested method is considered,
 * because a path may take a cookie for one method and an API key for another.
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

const DOCS = "/docs";

/**
 * Returns the advice for a 404. It starts with a hint if the cause is hard to spot: a path parameter was empty, or
 * contained a slash. Paths are shown as in `/docs`, and the caller's input is never echoed.
 */
function pathHints(path: string, routes: readonly RouterRoute[]): string {
  const requestSegments = path.split("/").slice(1);
  const endpointRoutes = routes.filter((route) => getEndpointSpec(route) !== null);
  const hint =
    firstHint(missingParameterHint, requestSegments, endpointRoutes) ??
    firstHint(slashInParameterHint, requestSegments, endpointRoutes);
  return [hint, listRoutes(path, routes), docsHint(routes)].filter(Boolean).join(" ");
}

/** Lists the main routes of the pattern that the path is below, or else the patterns and the health routes. */
export function listRoutes(path: string, routes: readonly RouterRoute[]): string {
  const main = routes.filter((route) => getEndpointSpec(route)?.isMain);
  const nearby = main.filter((route) => `${path}/`.startsWith(`${patternPath(route)}/`));
  if (nearby.length > 0) return listSentence("Main routes", nearby.map(displayRoute));
  const health = routes.filter((route) => route.path.startsWith("/health/"));
  return [
    listSentence("Request a pattern to see its routes", main.map(patternPath)),
    listSentence("Health checks", health.map(displayRoute)),
  ]
    .join(" ")
    .trim();
}

/** Returns the path of a route's pattern, such as `/leaderboard`. It is empty if an app mounts that pattern by itself. */
function patternPath(route: RouterRoute): string {
  const [first] = splitPath(route);
  return getEndpointSpec(route)?.operation.startsWith(`${first}.`) ? `/${first}` : "";
}

const listSentence = (label: string, items: readonly string[]) =>
  items.length === 0 ? "" : `${label}: ${[...new Set(items)].join(", ")}.`;

/** Routes that are mounted in an app have no `/docs` page, and do not know their prefix. */
function docsHint(routes: readonly RouterRoute[]): string {
  return routes.some(({ path }) => path === DOCS)
    ? `GET ${DOCS} lists all endpoints.`
    : "Paths are relative to the mount point. The pattern's documentation lists all endpoints.";
}

type HintProvider = (requestSegments: readonly string[], route: RouterRoute) => string | null;

function firstHint(
  getHint: HintProvider,
  requestSegments: readonly string[],
  endpointRoutes: readonly RouterRoute[],
): string | null {
  for (const route of endpointRoutes) {
    const advice = getHint(requestSegments, route);
    if (advice !== null) return advice;
  }
  return null;
}

const splitPath = ({ path }: RouterRoute) => path.split("/").slice(1);
const isParameter = (segment: string | undefined) => segment?.startsWith(":") ?? false;
const displayPath = ({ path }: RouterRoute) => path.replace(/:(\w+)/g, "{$1}");
const displayRoute = (route: RouterRoute) => `${route.method} ${displayPath(route)}`;

/** Detects paths such as `/leaderboard/boards//top`. */
const missingParameterHint: HintProvider = (requestSegments, route) => {
  const segments = splitPath(route);
  const missing = segments.filter(
    (segment, position) => requestSegments[position] === "" && isParameter(segment),
  );
  const isSame = segments.every(
    (segment, position) => isParameter(segment) || segment === requestSegments[position],
  );
  if (requestSegments.length !== segments.length || missing.length === 0 || !isSame) return null;
  const names = missing.map((segment) => `{${segment.slice(1)}}`).join(" and ");
  return `${names} is missing in ${displayPath(route)}. Was a variable empty?`;
};

/** Detects paths such as `/coordinator-ring/keys/a/b`. */
const slashInParameterHint: HintProvider = (requestSegments, route) => {
  const segments = splitPath(route);
  const last = segments.length - 1;
  const name = segments[last]?.slice(1) ?? "";
  const isLonger =
    requestSegments.length > segments.length &&
    isParameter(segments[last]) &&
    segments
      .slice(0, last)
      .every((segment, position) => isParameter(segment) || segment === requestSegments[position]);
  if (!isLonger || !mayHaveSlash(route, name)) return null;
  return `In ${displayPath(route)}, encode a slash inside {${name}} as %2F.`;
};

function mayHaveSlash(route: RouterRoute, name: string): boolean {
  const params = getEndpointSpec(route)?.params;
  const schema = params instanceof z.ZodObject ? params.shape[name] : undefined;
  return schema instanceof z.ZodType && schema.safeParse("a/b").success;
}
