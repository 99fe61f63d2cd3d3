/**
 * @module
 * The API keys that an isolate accepts, and those that it has recently verified.
 */
import { expandScopes, type KeyScope } from "../../shared/config/scopes-and-tenants.ts";
import { type BoundedCache, boundedCache } from "../../shared/kernel/bounded-cache.ts";

export interface Principal {
  /** The public name of the key. It may be logged. */
  readonly keyId: string;
  /** The tenant whose namespace the caller's names belong to. */
  readonly tenant: string;
  /**
   * The granted scopes, including implied ones. Check them with `hasScope`, because they may be limited to certain
   * patterns.
   */
  readonly scopes: ReadonlySet<KeyScope>;
}

const VERIFIED_KEYS_MAX = 1_000;
export const VERIFIED_TTL_MS = 60_000;

export interface Keyring {
  /** The principals, keyed by the lower-case hex SHA-256 of their API key. */
  readonly principals: ReadonlyMap<string, Principal>;
  readonly verified: BoundedCache<Principal>;
}

/** Not taken from `Config`, because this module is in the package's declarations, which cannot describe its schemas. */
interface ApiKey {
  readonly id: string;
  readonly sha256: string;
  readonly tenant: string;
  readonly scopes: readonly KeyScope[];
}

export function createKeyring({
  apiKeys,
}: {
  readonly apiKeys: readonly ApiKey[] | null;
}): Keyring | null {
  if (apiKeys === null) return null;
  const principals = new Map(
    apiKeys.map(({ id, sha256, tenant, scopes }) => [
      sha256,
      { keyId: id, tenant, scopes: expandScopes(scopes) },
    ]),
  );
  const verified = boundedCache<never>({ entriesMax: VERIFIED_KEYS_MAX, ttlMs: VERIFIED_TTL_MS });
  return { principals, verified };
}
