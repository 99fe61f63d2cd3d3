/**
 * @module
 * Scopes define what an API key, or the caller of a mounted route, may do. Tenants define whose data it accesses.
 */
import type { PatternId } from "../patterns.ts";

export { MAIN_TENANT } from "../kernel/tenant-names.ts";

/**
 * `read`, `write` and `admin` (which includes deleting) apply to the data of the caller's tenant. Resources that all
 * tenants share, such as nodes and shards, require `operator`, or `operator:read` for read-only access.
 */
export const SCOPES = ["read", "write", "admin", "operator", "operator:read"] as const;

/** @useDeclaredType */
export type Scope = (typeof SCOPES)[number];

/** The scopes that can be limited to one pattern. The operator scopes concern the whole deployment. */
export const TENANT_SCOPES = ["read", "write", "admin"] as const;

/**
 * A scope of an API key: `read` applies to all patterns, `leaderboard:read` to one.
 *
 * The restriction is part of the scope rather than a separate field, because the Worker ignores unknown fields. A
 * misspelled field would silently make the key unrestricted. An unknown scope
 * is always an error.
 */
export type KeyScope = Scope | `${string}:${(typeof TENANT_SCOPES)[number]}`;

/** The scope with which a batch can send through mounted routes that do not include those of the topics. */
export const SEND_SCOPE = "line-streams:write";

/** Not derived from `PATTERNS`, because every Worker would then bundle the descriptions of all ten patterns. */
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

/** Whether the scope is restricted to one pattern. */
export function isPatternScope(scope: string): boolean {
  return !SCOPES.some((globalScope) => globalScope === scope);
}

/**
 * Whether restricted and unrestricted scopes are mixed. Such a list is misleading: `["read", "leaderboard:read"]` looks
 * restricted, but would allow reading everything. The exception is `SEND_SCOPE`, which adds something to `write`.
 */
export function hasMixedScopes(scopes: readonly string[]): boolean {
  const others = scopes.includes("write") ? scopes.filter((one) => one !== SEND_SCOPE) : scopes;
  return others.some(isPatternScope) && !others.every(isPatternScope);
}

/** @param operation `pattern.verb`, as an endpoint declares it */
export function hasScope(scopes: ReadonlySet<string>, scope: Scope, operation: string): boolean {
  return scopes.has(scope) || scopes.has(`${operation.split(".", 1)[0]}:${scope}`);
}

export const SCOPES_DEFAULT: readonly Scope[] = ["read", "write"];

/** Returns the given scopes, plus `operator:read` if they include `operator`. */
export function expandScopes(scopes: readonly KeyScope[]): ReadonlySet<KeyScope> {
  return new Set(scopes.includes("operator") ? [...scopes, "operator:read"] : scopes);
}
