import type { Context } from "hono";

/** Returns a no-op context outside a Worker, where background work continues by itself. */
export function getExecutionContext(c: Context): Context["executionCtx"] {
  try {
    return c.executionCtx;
  } catch {
    return { waitUntil: () => {}, passThroughOnException: () => {}, props: {} };
  }
}
