/**
 * @module
 * The current route. It lives in the URL fragment, so links can be shared and names of boards or users never reach a
 * server or a log.
 */
import { signal } from "@preact/signals";

/** `#/leaderboard/data/arena` is `["leaderboard", "data", "arena"]`. */
export const currentRoute = signal(parseRoute());

/** The tenant in the page's address, which may be invalid. Null if there is none. */
export const requestedTenant = new URLSearchParams(location.search).get("tenant");

addEventListener("hashchange", () => {
  currentRoute.value = parseRoute();
});

export function linkTo(...parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}

/** Parses the URL fragment. Other fragments, such as `#key=…`, are not routes. */
function parseRoute(): readonly string[] {
  if (!location.hash.startsWith("#/")) return [];
  return location.hash
    .slice(2)
    .split("/")
    .filter((part) => part !== "")
    .map(decodeSegment);
}

/** A malformed percent sequence, as in a truncated link, is left unchanged. */
function decodeSegment(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
