/** @module What API keys and the callers of mounted routes may do, and whose names and keys they use. */
import type { PatternId } from "../patterns.ts";

/** To whom names and keys belong where nobody names a tenant, so that programs find what others have stored. */
export const MAIN_TENANT = "main";

/**
 * `read`, `write` and `admin`, which also deletes, are for what belongs to the caller's tenant. What all tenants share, such as
 * nodes and shards, needs `operator`; `operator:read` only looks at it.
 */
export const SCOPES = ["read", "write", "admin", "operator", "operator:read"] as const;

export type Scope = (typeof SCOPES)[number];

/** The scopes that can be limited to one pattern. The operator scopes concern the whole deployment. */
export const TENANT_SCOPES = ["read", "write", "admin"] as const;

/**
 * What an API key can list: `read` applies to all patterns, `leaderboard:read` to one.
 *
 * The limit is part of the scope and not a field of its own, because the Worker ignores unknown fields. A misspelled field,
 * or a rollback to a version without it, would silently make the key unlimited. An unknown scope is always an error.
 */
export type KeyScope = Scope | `${string}:${(typeof TENANT_SCOPES)[number]}`;

/** Not built from `PATTERNS`: every Worker would then bundle the descriptions of all ten. */
const PATTERN_SCOPE =
  /^(?:bloom-sstable|cache-aside|coordinator-ring|distributed-lock|leaderboard|line-streams|quorum-consistency|rate-limiting|session-store|sharding-replica):(?:read|write|admin)$/;

export function isKeyScope(value: unknown): value is KeyScope {
  return (
    SCOPES.some((scope) => scope === value) ||
    (typeof value === "string" && PATTERN_SCOPE.test(value))
  );
}

export function isPatternId(name: string): name is PatternId {
  return PATTERN_SCOPE.test(`${name}:read`);
}

/** Whether the scope names a pattern. */
export function isLimited(scope: string): boolean {
  return !SCOPES.some((unlimited) => unlimited === scope);
}

/** `["read", "leaderboard:read"]` looks like a limited key, and would read everything. */
export function isMixed(scopes: readonly string[]): boolean {
  return scopes.some(isLimited) && !scopes.every(isLimited);
}

/** @param operation `pattern.verb`, as an endpoint declares it */
export function hasScope(scopes: ReadonlySet<string>, scope: Scope, operation: string): boolean {
  return scopes.has(scope) || scopes.has(`${operation.split(".", 1)[0]}:${scope}`);
}

export const SCOPES_DEFAULT: readonly Scope[] = ["read", "write"];

/** What is enough instead while there is only one tenant, so that nothing belongs to others. */
export const ENOUGH_FOR_ONE_TENANT: ReadonlyMap<Scope, Scope> = new Map([
  ["operator", "admin"],
  ["operator:read", "read"],
]);

/** The scopes with all that they include. */
export function withIncluded(
  scopes: readonly KeyScope[],
  { isOnlyTenant }: { readonly isOnlyTenant: boolean },
): ReadonlySet<KeyScope> {
  const all = new Set(scopes);
  for (const [scope, enough] of isOnlyTenant ? ENOUGH_FOR_ONE_TENANT : []) {
    if (all.has(enough)) all.add(scope);
  }
  if (all.has("operator")) all.add("operator:read");
  return all;
}
