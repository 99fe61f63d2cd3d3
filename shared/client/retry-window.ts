/**
 * @module
 * Keeps a retry from repeating a key-value write that the store has applied and then forgotten. A busy key remembers a
 * write only until about a second after the deadline of its attempt. That second is the margin for transit and clock skew.
 *
 * An attempt is in doubt from when it is sent until a response shows that it was not applied. Invariants:
 * 1. While such an attempt may still be running, a retry ends no later than it does, so the store still remembers it.
 * 2. Once such an attempt has ended, a retry carries `lateRetry`, and the service writes only if it can prove that no
 *    attempt was applied (`functions/http/key-value/late-retry.ts`).
 */
import { MINUTE_KEY_PREFIX } from "../kernel/idempotency.ts";
import { RETRY_WINDOW_MS_MIN, TIMER_SLACK_MS } from "./limits.ts";
import type { Problem } from "./problem.ts";
import type { ApiRequest, AttemptsInDoubt } from "./request.ts";
import { retryRules } from "./retry-rules.ts";

/** Whether the write could be applied again once a busy key has forgotten it. */
export function needsRetryWindow({ route, headers, idempotencyKey }: ApiRequest): boolean {
  const { forgetsWhenBusy = false, retainsOwnKeys } = retryRules(route);
  // Versions never repeat, so at most one attempt can match.
  const expectsVersion = (headers["If-Match"] || "*") !== "*";
  const isRetainedForADay = retainsOwnKeys && !`${idempotencyKey}`.startsWith(MINUTE_KEY_PREFIX);
  return forgetsWhenBusy && !expectsVersion && !isRetainedForADay;
}

/** Returns how long an attempt that starts now may take, and whether it is a late retry. */
export function retryWindow(
  inDoubt: AttemptsInDoubt,
  nowMs: number,
): { readonly leftMs: number; readonly isLate: boolean } {
  const running = [...inDoubt].map(({ endsAtMs }) => endsAtMs - nowMs).filter((ms) => ms > 0);
  return { leftMs: Math.min(...running), isLate: running.length < inDoubt.size };
}

/** Returns how much longer a retry should wait, if its window would be short and it has more time afterwards. */
export function waitForWindowMs(
  inDoubt: AttemptsInDoubt,
  { retryAtMs, endsAtMs }: { readonly retryAtMs: number; readonly endsAtMs: number },
): number {
  const { leftMs } = retryWindow(inDoubt, retryAtMs - TIMER_SLACK_MS);
  const afterwardsMs = endsAtMs - retryAtMs - leftMs;
  return leftMs < Math.min(RETRY_WINDOW_MS_MIN, afterwardsMs) ? leftMs : 0;
}

/**
 * Whether the last error of a write with an unknown outcome suggests that its key may forget it. The caller's own retry
 * could then apply it again, or would settle nothing.
 */
export function mayBeForgotten(request: ApiRequest, { code }: Problem): boolean {
  if (code === "too_many_ops") return needsRetryWindow(request);
  const { forgetsWhenBusy = false } = retryRules(request.route);
  return code === "retry_too_late" || (code === "precondition_failed" && forgetsWhenBusy);
}

export function asLateRetry(request: ApiRequest): ApiRequest {
  const { url, input } = request;
  return {
    ...request,
    url: input.query?.["lateRetry"] ? url : `${url}${url.includes("?") ? "&" : "?"}lateRetry=true`,
    input: { ...input, query: { ...input.query, lateRetry: "true" } },
  };
}
