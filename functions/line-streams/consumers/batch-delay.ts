/**
 * @module
 * Decides how long a failed message of `handleAll` waits for its next delivery.
 *
 * Instead of random jitter, a delay grows until the group's age is a multiple of some period. Messages that failed at
 * different times then return in one batch, and different groups still return at different times.
 */
import {
  RETRY_AFTER_JITTER,
  redeliveryDelayMs,
  requestedDelayMs,
  retryDelayMs,
} from "../../../shared/client/patterns/line-streams/retry-delay.ts";

export function batchDelayMs(
  error: unknown,
  message: { readonly deliveries: number },
  settings: { readonly retryMs: number; readonly maxDeliveries: number },
  { nowMs, groupCreatedAtMs }: { readonly nowMs: number; readonly groupCreatedAtMs: number },
): number {
  const ageMs = nowMs - groupCreatedAtMs;
  const backoffMs = retryDelayMs(settings.retryMs, message.deliveries);
  const jitter = () => fractionToNextPeriod({ ageMs, periodMs: backoffMs });
  const requestedMs = requestedDelayMs(error, nowMs, () => 0);
  // A power of two, so that similar delays share it.
  const periodMs = 2 ** Math.floor(Math.log2(requestedMs * RETRY_AFTER_JITTER));
  const alignedMs =
    requestedMs +
    Math.round(periodMs * fractionToNextPeriod({ ageMs: ageMs + requestedMs, periodMs }));
  return Math.max(redeliveryDelayMs(error, message, settings, jitter), alignedMs);
}

function fractionToNextPeriod({ ageMs, periodMs }: Record<"ageMs" | "periodMs", number>): number {
  const periods = ageMs / Math.max(1, periodMs);
  return Math.ceil(periods) - periods;
}
