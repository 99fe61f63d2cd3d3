/** @module What the page's API key may do. No page offers a button that the service would reject. */
import { signal } from "@preact/signals";
import { hasScope, type Scope } from "../../../shared/config/scopes-and-tenants.ts";
import { currentRoute } from "../app/hash-route.ts";

/** The key's scopes. Null if the service has not reported them, and undefined until it has been asked. */
export const keyScopes = signal<readonly string[] | null | undefined>(undefined);

/**
 * Whether the API key has this scope. True if that is unknown, because the service checks each request anyway.
 *
 * @param pattern Default: the open one
 */
export function isAllowed(scope: Scope, pattern = currentRoute.value[0] ?? ""): boolean {
  return !keyScopes.value || hasScope(new Set(keyScopes.value), scope, pattern);
}
