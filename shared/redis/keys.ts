/** The namespace of a key. `node` is null unless the store is one of several peer nodes. */
export interface KeySpace {
  /** Separates deployments that share a store. */
  readonly instance: string;
  readonly pattern: string;
  readonly node: string | null;
  readonly tenant: string;
}

/**
 * Builds `{instance}:{pattern}:{node or -}:{tenant}:{parts…}`, with each component percent-encoded. Different
 * components never yield the same key, because an encoded component contains no colon and a node named `-` is escaped.
 *
 * @throws URIError if a component is not well-formed Unicode. Callers validate names first.
 */
export function storeKey(space: KeySpace, ...parts: readonly string[]): string {
  const node = space.node === null ? "-" : encodeComponent(space.node).replace(/^-$/, "%2D");
  const path = parts.map((part) => `:${encodeComponent(part)}`).join("");
  return `${encodeComponent(space.instance)}:${encodeComponent(space.pattern)}:${node}:${encodeComponent(space.tenant)}${path}`;
}

/**
 * Combines a tenant and a key into `{tenant}:{key}`. The parts are encoded as in `storeKey`, so that names sort in the
 * same order everywhere.
 */
export function tenantKey(tenant: string, key: string): string {
  return `${encodeComponent(tenant)}:${encodeComponent(key)}`;
}

/** Extracts the key from the result of `tenantKey`. */
export function stripTenant(name: string): string {
  return decodeURIComponent(name.slice(name.indexOf(":") + 1));
}

const NEEDS_NO_ENCODING = /^[A-Za-z0-9._~-]*$/;

function encodeComponent(text: string): string {
  return NEEDS_NO_ENCODING.test(text) ? text : encodeURIComponent(text);
}
