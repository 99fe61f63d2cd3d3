/**
 * @module
 * Keeps a retry from repeating a key-value write that the store has applied and then forgotten. A busy key remembers a
 * write only until about a second after the deadline of its attempt. That second is the margin for transit and clock skew.
 *
 * An attempt is in doubt from when it is sent until a response shows that it was not applied. Invariants:
 * 1. While such an attempt may still be running, a retry ends no later than it does, so the store still remembers it.
 * 2. A retry that may arrive after such an attempt has ended carries `lateRetry`. Over HTTP, where a request can be
 *    delayed, that is every retry. The service then writes only if it can prove that no attempt was applied
 *    (`functions/http/key-value/late-retry.ts`).
 * 3. If it cannot, the write is sent again only if the store would have remembered every attempt. Their age is measured
 *    after the response, so it includes any delay of the check. That request skips the check, but only if it arrives
 *    within its window.
 */
import { asRecord } from "../kernel/as-record.ts";
import { MINUTE_KEY_PREFIX } from "../kernel/idempotency.ts";
import {
  RETRY_WINDOW_MS_MIN,
  SERVICE_DEADLINE_MS_MAX,
  TIMER_SLACK_MS,
  TRANSIT_MS,
} from "./limits.ts";
import { mayBeUnsupported } from "./older-services.ts";
import type { Problem } from "./problem.ts";
import type { ApiRequest, AttemptsInDoubt } from "./request.ts";
import type { ApiResult } from "./response.ts";
import { retryRules } from "./retry-rules.ts";
import { startStopwatch } from "./stopwatch.ts";

/** Whether the write could be applied again once a busy key has forgotten it. */
export function needsRetryWindow({ route, headers, idempotencyKey }: ApiRequest): boolean {
  const { forgetsWhenBusy = false, retainsOwnKeys } = retryRules(route);
  // Versions never repeat, so at most one attempt can match.
  const expectsVersion = (headers["If-Match"] || "*") !== "*";
  const isRetainedForADay = retainsOwnKeys && !`${idempotencyKey}`.startsWith(MINUTE_KEY_PREFIX);
  return forgetsWhenBusy && !expectsVersion && !isRetainedForADay;
}

interface Sender {
  readonly clock: () => number;
  readonly isInProcess: boolean;
  readonly send: (request: ApiRequest, timeoutMs: number) => Promise<ApiResult>;
}

/** Sends one attempt of a write, and records in `inDoubt` whether it may have been applied. */
export async function sendInWindow(
  { clock, isInProcess, send }: Sender,
  request: ApiRequest,
  timeoutMs: number,
  inDoubt: AttemptsInDoubt,
): Promise<ApiResult> {
  const sentAtMs = clock();
  const { leftMs, isLate } = retryWindow(inDoubt, sentAtMs);
  const allowedMs = Math.min(timeoutMs, leftMs);
  const durationMs = Math.min(allowedMs, SERVICE_DEADLINE_MS_MAX + TRANSIT_MS);
  const attempt = { endsAtMs: sentAtMs + durationMs, durationMs, ageMs: startStopwatch(clock) };
  const [oldest] = inDoubt;
  // Added in advance, because this request may be canceled, and another one may resend the write.
  inDoubt.add(attempt);
  // A caller that sets `lateRetry` itself has made attempts of unknown age.
  const needsCheck = oldest && (isLate || !isInProcess) && !request.input.query?.["lateRetry"];
  const result = await (needsCheck
    ? sendChecked(request, {
        send: (sent) => send(sent, sentAtMs + allowedMs - clock()),
        isRemembered: (remembersMs = 0) =>
          oldest.ageMs() < Math.max(remembersMs, isLate ? 0 : oldest.durationMs),
        leftMs: () => durationMs - attempt.ageMs(),
      })
    : send(request, allowedMs));
  const { error } = result;
  if (error && (error.outcome ?? "not_applied") === "not_applied") inDoubt.delete(attempt);
  return result;
}

interface Check {
  readonly send: (request: ApiRequest) => Promise<ApiResult>;
  /** Whether a store that has just reported this span would remember every attempt. 0.11.0 reports none. */
  readonly isRemembered: (remembersMs?: number) => boolean;
  /** The rest of this attempt's window. */
  readonly leftMs: () => number;
}

async function sendChecked(
  request: ApiRequest,
  { send, isRemembered, leftMs }: Check,
): Promise<ApiResult> {
  const lateRetry = withQuery(request, { lateRetry: "true" });
  const checked = await send(lateRetry);
  const { error, data } = checked;
  if (mayBeUnsupported("lateRetry", error)) return await send(request);

  const { checkedAt, items } = asRecord(error ?? data);
  const hasItems = retryRules(request.route).hasItemOutcomes && Array.isArray(items);
  const results: readonly Partial<Problem>[] = hasItems
    ? items
    : error?.code === "retry_too_late"
      ? [error]
      : [];
  const notApplied = results.flatMap(({ outcome, remembersMs }, position) =>
    outcome === "unknown" && isRemembered(remembersMs) ? position : [],
  );
  if (notApplied.length === 0) return checked;

  if (typeof checkedAt === "number") {
    const clearedUntil = `${Math.floor(checkedAt + leftMs())}`;
    const resent = await send(
      withQuery(lateRetry, { clearedUntil, ...(hasItems && { notApplied: notApplied.join() }) }),
    );
    if (!mayBeUnsupported("clearedUntil", resent.error)) return resent;
  }
  // A service of 0.11.0 gets a plain retry, but only while the first attempt is still running.
  return isRemembered() ? await send(request) : checked;
}

/** Returns how long an attempt that starts now may take, and whether it is a late retry. */
function retryWindow(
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

function withQuery(request: ApiRequest, query: Record<string, string>): ApiRequest {
  const { url, input } = request;
  return {
    ...request,
    url: `${url}${url.includes("?") ? "&" : "?"}${new URLSearchParams(query)}`,
    input: { ...input, query: { ...input.query, ...query } },
  };
}
