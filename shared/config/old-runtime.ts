/** @module The oldest local runtime that our Durable Objects work on. Cloudflare's own is always current. */

/** The first Wrangler whose workerd has both `getByName` and `storage.kv`. */
export const WRANGLER_MIN = "4.35";

export const OLD_RUNTIME_MESSAGE: string = `This runtime is too old for the Durable Objects of edge-kv-patterns, which need Wrangler ${WRANGLER_MIN} or later. Update Wrangler, and Cloudflare's Vite or Vitest plugin if you use one.`;

/** Returns a Durable Object's synchronous key-value storage. Throws an error that callers recognize if there is none. */
export function requireKv<Kv>({ kv }: { readonly kv: Kv }): Kv {
  if (kv === undefined) throw new Error(OLD_RUNTIME_MESSAGE);
  return kv;
}
