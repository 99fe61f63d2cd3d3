import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { hasScope, type Scope } from "../../../../shared/config/scopes-and-tenants.ts";
import type { ConsoleTarget } from "../../../../shared/tooling.ts";
import { currentRoute } from "../../app/hash-route.ts";

/** The Worker and tenant that the `console` command shows. Null in the console that the service itself serves. */
export const ViewedTarget = createContext<ConsoleTarget | null>(null);

/**
 * Whether the API key has this scope for the open pattern. True if that is unknown, because only a tooling mount
 * reports the scopes.
 */
export function useScope(scope: Scope): boolean {
  const scopes = useContext(ViewedTarget)?.mount?.scopes;
  return scopes === undefined || hasScope(new Set(scopes), scope, currentRoute.value[0] ?? "");
}
