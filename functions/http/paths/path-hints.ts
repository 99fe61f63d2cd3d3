/**
 * @module
 * Hints for a 404 whose cause is hard to spot: a path parameter was empty, or contained a slash. Hints show paths as
 * `/docs` does, and never echo the caller's input.
 */
import type { RouterRoute } from "hono/types";
import * as z from "zod";
import { getEndpointSpec } from "../hono-routes.ts";

const DOCS = "/docs";

export function pathHints(path: string, routes: readonly RouterRoute[]): string {
  const given = path.split("/").slice(1);
  const known = routes.filter((route) => getEndpointSpec(route) !== null);
  return (
    firstHint(missingParameter, given, known) ??
    firstHint(slashInParameter, given, known) ??
    defaultHint(routes)
  );
}

/** The hint when no specific one applies. An app that mounts a pattern's routes has no `/docs` page. */
function defaultHint(routes: readonly RouterRoute[]): string {
  const hasDocs = routes.some(({ path }) => path === DOCS);
  return `${hasDocs ? `GET ${DOCS}` : "The pattern's documentation"} lists all endpoints.`;
}

type Advise = (given: readonly string[], route: RouterRoute) => string | null;

function firstHint(
  advise: Advise,
  given: readonly string[],
  known: readonly RouterRoute[],
): string | null {
  for (const route of known) {
    const advice = advise(given, route);
    if (advice !== null) return advice;
  }
  return null;
}

const splitPath = ({ path }: RouterRoute) => path.split("/").slice(1);
const isParameter = (segment: string | undefined) => segment?.startsWith(":") ?? false;
const displayPath = ({ path }: RouterRoute) => path.replace(/:(\w+)/g, "{$1}");

/** Detects paths such as `/leaderboard/boards//top`. */
const missingParameter: Advise = (given, route) => {
  const segments = splitPath(route);
  const missing = segments.filter((segment, at) => given[at] === "" && isParameter(segment));
  const isSame = segments.every((segment, at) => isParameter(segment) || segment === given[at]);
  if (given.length !== segments.length || missing.length === 0 || !isSame) return null;
  const names = missing.map((segment) => `{${segment.slice(1)}}`).join(" and ");
  return `${names} is missing in ${displayPath(route)}. Was a variable empty?`;
};

/** Detects paths such as `/coordinator-ring/keys/a/b`. */
const slashInParameter: Advise = (given, route) => {
  const segments = splitPath(route);
  const last = segments.length - 1;
  const name = segments[last]?.slice(1) ?? "";
  const isLonger =
    given.length > segments.length &&
    isParameter(segments[last]) &&
    segments.slice(0, last).every((segment, at) => isParameter(segment) || segment === given[at]);
  if (!isLonger || !mayHaveSlash(route, name)) return null;
  return `In ${displayPath(route)}, encode a slash inside {${name}} as %2F.`;
};

function mayHaveSlash(route: RouterRoute, name: string): boolean {
  const params = getEndpointSpec(route)?.params;
  const schema = params instanceof z.ZodObject ? params.shape[name] : undefined;
  return schema instanceof z.ZodType && schema.safeParse("a/b").success;
}
