/**
 * @module
 * The current route. It lives in the URL fragment, so links can be shared and names of boards or users never reach a
 * server or a log.
 */
import { signal } from "@preact/signals";

/** `#/leaderboard/data/arena` is `["leaderboard", "data", "arena"]`. */
export const place = signal(read());

addEventListener("hashchange", () => {
  place.value = read();
});

/** The address of a place. */
export function linkTo(...parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}

/** `#key=…` is no place. */
function read(): readonly string[] {
  if (!location.hash.startsWith("#/")) return [];
  return location.hash
    .slice(2)
    .split("/")
    .filter((part) => part !== "")
    .map(decoded);
}

/** Half a percent sequence, as people cut it off, stays as it is. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
