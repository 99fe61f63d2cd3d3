/**
 * Whether the modules of the Worker are being loaded, so no request runs yet. On Cloudflare it is then 0 o'clock: the time
 * begins with the first request. No other platform tells, and there the answer is always true.
 */
export function isStarting(): boolean {
  return Date.now() === 0 || !("WebSocketPair" in globalThis);
}
