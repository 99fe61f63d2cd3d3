/**
 * @module
 * `Kv-Sent-At` makes a request's time in transit count toward its deadline, so that a write that was held up cannot take
 * effect after its caller has given up. The caller learns the service's clock from `Kv-Time`
 * (`shared/client/call/service-clock.ts`).
 */
import { TRANSIT_MS } from "../../../shared/client/limits.ts";
import { badHeader } from "../problems/common-problems.ts";
import { ErrorReply } from "../problems/problem.ts";
import { SENT_AT } from "./headers.ts";

/** A request from further in the future is rejected, because its time says nothing about how long it was held up. */
const AHEAD_MS_MAX = 250;

interface Arrival {
  readonly sentAt: string;
  readonly deadlineMs: number;
  readonly nowMs: number;
}

/** Returns what is left of the deadline, or the rejection of a request that must not run. */
export function deadlineAfterTransit({ sentAt, deadlineMs, nowMs }: Arrival): number | ErrorReply {
  if (!SENT_AT.pattern.test(sentAt))
    return badHeader({ at: `header.${SENT_AT.name}`, message: SENT_AT.rule });
  const transitMs = nowMs - Number(sentAt);
  // The client waits this much longer than the deadline that it sends.
  const reservedMs = Math.min(TRANSIT_MS, deadlineMs / 3);
  const leftMs = Math.floor(deadlineMs - Math.max(0, transitMs - reservedMs));
  if (leftMs > 0 && transitMs >= -AHEAD_MS_MAX) return leftMs;
  // @error not_in_time: The request arrived after its deadline, or the caller's clock is wrong, so nothing changed. The
  //   client corrects its time and retries. Over plain HTTP, base `Kv-Sent-At` on `checkedAt`.
  return new ErrorReply({
    status: 409,
    code: "not_in_time",
    title: "Request expired in transit",
    detail: "The request arrived after its deadline, or the caller's clock is wrong. Retry it.",
    retryable: true,
    members: { checkedAt: Math.floor(nowMs) },
  });
}
