/**
 * @module
 * Logs one line for each failure (what failed, where, and in which request), and for a sample of the other requests.
 *
 * Invariant: no data from callers or stores reaches the log, except the names of tenants and stores. Only an error's class
 * and source location are logged, because its message may contain a value, and its stack begins with the message.
 */

import { LOG_SAMPLE_INTERVAL } from "../../shared/config/log-sample.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";
import { MAIN_TENANT, tenantNote } from "../../shared/kernel/tenant-names.ts";
import { type LogThrottle, logThrottle, throttledWarning } from "../../shared/kernel/warnings.ts";
import { NotConfigured } from "./not-configured.ts";

export interface Failure {
  readonly requestId: string;
  readonly operation: string;
  readonly tenant?: string | undefined;
  /** The problem's code, or the reason a job failed. */
  readonly code: string;
  readonly status?: number;
  readonly error?: unknown;
}

export interface FailureLine {
  readonly level: "error";
  readonly requestId: string;
  readonly operation: string;
  /** Omitted for `main`, and if the caller is unknown. */
  readonly tenant?: string;
  readonly code: string;
  readonly status?: number;
  readonly dependency?: string;
  readonly fault?: string;
  readonly storeCode?: string;
  /** The class of an unexpected error. `at` is the location in the bundle that threw it. */
  readonly error?: string;
  readonly at?: string;
  /** What is missing in the configuration. */
  readonly detail?: string;
}

const FAILURE_KINDS_MAX = 100;
/** A few lines per interval, so that sporadic failures can still be found by their request ID. */
const OUTAGE_LINES_MAX = 5;

const outageThrottles = new Map<string, LogThrottle>();

/** An outage fails every call, so its lines are throttled, separately for each operation and cause. */
export function logFailure(failure: Failure): void {
  const line = failureLine(failure);
  const { operation, code, status, fault, storeCode } = line;
  const log = (skipped: number) =>
    console.error(JSON.stringify(skipped === 0 ? line : { ...line, skipped }));
  const isOutage = fault !== undefined || status === 503 || status === 504;
  if (isOutage) throttleOf([operation, code, fault, storeCode].join())(log);
  else log(0);
}

function throttleOf(kind: string): LogThrottle {
  if (outageThrottles.size > FAILURE_KINDS_MAX) outageThrottles.clear();
  const throttle = outageThrottles.get(kind) ?? logThrottle(() => Date.now(), OUTAGE_LINES_MAX);
  outageThrottles.set(kind, throttle);
  return throttle;
}

const failureWarnings = /* @__PURE__ */ isolateWide(
  "failure-warnings@1",
  () => new Map<string, (message: string) => void>(),
);

/**
 * Logs a store failure that never reaches `logFailure` or the app, because it becomes a response or a fallback. Each
 * effect and cause is throttled separately, so that one failure never hides another. Tenants share a throttle, because
 * an outage fails them all.
 */
export function warnOfFailure(effect: string, cause: UpstreamError, tenant?: string): void {
  warnThrottled(`${effect} (${cause.message})`, tenantNote(tenant));
}

/** Throttles each message separately, whatever its `suffix`. */
export function warnThrottled(message: string, suffix = ""): void {
  if (failureWarnings.size > FAILURE_KINDS_MAX) failureWarnings.clear();
  const warn = failureWarnings.get(message) ?? throttledWarning(() => Date.now());
  failureWarnings.set(message, warn);
  warn(message + suffix);
}

export interface Sample extends Pick<Failure, "requestId" | "operation" | "tenant"> {
  readonly status: number;
  /** The problem code, or null on success. */
  readonly code: string | null;
  readonly durationMs: number;
}

export function logSample({ tenant, ...sample }: Sample): void {
  console.log(
    JSON.stringify({
      level: "info",
      ...sample,
      ...tenantField(tenant),
      oneIn: LOG_SAMPLE_INTERVAL,
    }),
  );
}

export function failureLine({
  requestId,
  operation,
  tenant,
  code,
  status,
  error,
}: Failure): FailureLine {
  return {
    level: "error",
    requestId,
    operation,
    ...tenantField(tenant),
    code,
    ...(status === undefined ? {} : { status }),
    ...errorFields(error),
  };
}

const tenantField = (tenant = MAIN_TENANT) => (tenant === MAIN_TENANT ? {} : { tenant });

function errorFields(error: unknown): Partial<FailureLine> {
  if (error instanceof UpstreamError) return upstreamErrorFields(error);
  return error instanceof NotConfigured ? { detail: error.message } : unexpectedErrorFields(error);
}

function upstreamErrorFields({ dependency, fault, storeCode }: UpstreamError) {
  return { dependency, fault, ...(storeCode === null ? {} : { storeCode }) };
}

const CLASS_NAME = /^[A-Za-z]{1,40}$/;
const SOURCE_LOCATION = /([\w.-]{1,60}\.(?:js|ts|mjs):\d{1,9}:\d{1,9})\)?$/;

function unexpectedErrorFields(error: unknown): { readonly error?: string; readonly at?: string } {
  if (!(error instanceof Error)) return {};
  const name = CLASS_NAME.test(error.name) ? error.name : "Error";
  const at = findSourceLocation(error);
  return { error: name, ...(at === null ? {} : { at }) };
}

/**
 * Returns `file:line:column` of the innermost stack frame. The message before the frames is skipped, because it may
 * look like a frame.
 */
function findSourceLocation({ stack = "", name, message }: Error): string | null {
  const head = message === "" ? name : `${name}: ${message}`;
  if (!stack.startsWith(head)) return null;
  const frames = stack.slice(head.length).split("\n");
  const frame = frames.find((line) => line.startsWith("    at "));
  return (frame !== undefined && SOURCE_LOCATION.exec(frame)?.[1]) || null;
}
