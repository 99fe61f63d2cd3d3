import type { Context } from "hono";

/** Outside of a Worker there is none, and work after the reply runs by itself. */
export function executionContextOf(c: Context): Context["executionCtx"] {
  try {
    return c.executionCtx;
  } catch {
    return { waitUntil: () => {}, passThroughOnException: () => {}, props: {} };
  }
}
