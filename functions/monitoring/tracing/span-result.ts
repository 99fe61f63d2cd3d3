/**
 * @module
 * Describes how traced work ended. Every string here comes from the library's own source: the message and even the name of an
 * app's error may contain user data.
 */
import { PermanentError } from "../../../shared/client/patterns/line-streams/failure.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { TracedResult } from "../../../shared/kernel/trace-hook.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";

export interface SpanResult {
  /** `rejected` is an expected result, such as a missing key or an exceeded limit. */
  readonly result: "ok" | "rejected" | "failed" | "fail_open";
  readonly code?: string;
  /** Whether a failed write took effect. */
  readonly outcome?: string | undefined;
}

export const DELIVERY_SPAN = "line-streams.deliver";

/** The `kind` values of successful results. Any other `kind` is the reason for a rejection. */
const SUCCESS_KINDS = [
  "judged",
  "session",
  "created",
  "done",
  "rotated",
  "ended",
  "messages",
  "settled",
];

export function describeResult(span: string, traced: TracedResult = {}): SpanResult {
  const { kind, error, data } = traced;
  if (error !== undefined) {
    const { code, status, outcome } = error;
    return { result: status >= 400 && status < 500 ? "rejected" : "failed", code, outcome };
  }
  if (span.startsWith("rate-limiting.")) {
    // Upstash's SDK calls this field `success`.
    const { allowed, success, failedOpen } = asRecord(data ?? traced);
    if (kind === "let_pass" || failedOpen)
      return { result: "fail_open", code: "limiter_unavailable" };
    if ((allowed ?? success) === false) return { result: "rejected", code: "rate_limited" };
  }
  const isOk = kind === undefined || SUCCESS_KINDS.includes(kind);
  return isOk ? { result: "ok" } : { result: "rejected", code: kind };
}

export function describeError(span: string, error: unknown): SpanResult {
  if (span === DELIVERY_SPAN) {
    const code = error instanceof PermanentError ? "permanent_error" : "handler_failed";
    return { result: "failed", code };
  }
  if (error instanceof UpstreamError) {
    const code = `${error.dependency.replace("-", "_")}_unavailable`;
    return { result: "failed", code, outcome: error.outcome };
  }
  return {
    result: "failed",
    code: error instanceof NotConfigured ? "not_configured" : "exception",
  };
}
