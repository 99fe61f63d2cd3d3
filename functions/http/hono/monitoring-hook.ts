/**
 * @module
 * Tells the alarm what middlewares meet. Only `monitoring()` listens, so a Worker without it has no code for metrics.
 */
import type { Context } from "hono";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";

export interface Met {
  readonly operation: string;
  /** Round trips to Redis, where they are known. */
  readonly trips?: number;
  readonly durationMs?: number;
  readonly error?: unknown;
}

export const watcher: { tell?: (c: Context, met: Met) => void } = /* @__PURE__ */ isolateWide(
  "middleware-watcher@1",
  () => ({}),
);

/** Runs work that asks a store, and tells how it has ended. */
export async function watched<Result>(
  c: Context,
  what: Pick<Met, "operation" | "trips">,
  work: () => Promise<Result>,
): Promise<Result> {
  const startedAtMs = Date.now();
  let error: unknown;
  try {
    return await work();
  } catch (thrown) {
    error = thrown;
    throw thrown;
  } finally {
    watcher.tell?.(c, { ...what, error, durationMs: Date.now() - startedAtMs });
  }
}
