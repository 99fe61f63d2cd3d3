/**
 * Whether the Worker's modules are still loading, before any request. On Cloudflare, `Date.now()` is 0 during that
 * time. Other platforms give no such sign, so there this is always true.
 */
export function isGlobalScope(): boolean {
  return Date.now() === 0 || !("WebSocketPair" in globalThis);
}
