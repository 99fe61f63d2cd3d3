/**
 * @module
 * Reports the outcomes of middleware to monitoring. Only `monitoring()` listens, so a Worker without it bundles no
 * metrics code.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import type { Invocation } from "./execution-context.ts";

export interface MiddlewareOutcome {
  readonly operation: string;
  readonly tenant?: string | undefined;
  /** Round trips to Redis, if known. */
  readonly trips?: number;
  readonly durationMs?: number;
  readonly error?: unknown;
  /** The call fails open or needs no store, so the alert's rule for short timeouts leaves it out. */
  readonly isExempt?: boolean;
}

export const monitoringHook: { tell?: (c: Invocation, outcome: MiddlewareOutcome) => void } =
  /* @__PURE__ */ isolateWide("middleware-watcher@1", () => ({}));

/**
 * Runs work that calls a store, and reports its outcome.
 *
 * @param isExemptResult whether the work reached its result without the store
 */
export async function runMonitored<Result>(
  c: Invocation,
  labels: Pick<MiddlewareOutcome, "operation" | "tenant" | "trips" | "isExempt">,
  work: () => Promise<Result>,
  isExemptResult?: (result: Result) => boolean,
): Promise<Result> {
  const startedAtMs = Date.now();
  let error: unknown;
  let { isExempt = false } = labels;
  try {
    const result = await work();
    if (isExemptResult?.(result)) isExempt = true;
    return result;
  } catch (thrown) {
    error = thrown;
    throw thrown;
  } finally {
    monitoringHook.tell?.(c, { ...labels, error, isExempt, durationMs: Date.now() - startedAtMs });
  }
}
