/** @module The options of `createClient` for a running stack, which has further fields that it would reject. */

export function addressOf({ url, key }: { readonly url: string; readonly key: string }) {
  return { url, key };
}
