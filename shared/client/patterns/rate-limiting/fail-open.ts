/**
 * @module
 * What a limiter with `onError: "open"` does when its call fails. The service fails open by itself only for checks and
 * reservations, and only if it is reachable and knows the policy.
 */

import { asRecord } from "../../../kernel/as-record.ts";
import { boundedCache } from "../../../kernel/bounded-cache.ts";
import {
  INITIAL_TIMEOUT_MS,
  type RoundTripEstimator,
  roundTripEstimator,
} from "../../../kernel/store-calls/round-trip-time.ts";
import { tenantNote } from "../../../kernel/tenant-names.ts";
import { throttledWarning } from "../../../kernel/warnings.ts";
import type { Service } from "../../call/call.ts";
import type { ApiResult } from "../../call/response.ts";
import { FAIL_OPEN_MS } from "../../limits.ts";
import type { Dispatch } from "../../methods/invoke.ts";
import { isUnavailable } from "../../problem.ts";

/**
 * In the library, a check fails open by itself, usually much sooner. This deadline leaves room for the 1.6 s that the
 * middleware also allows when the isolate may have been busy computing (`store-link.ts`).
 */
const LIBRARY_CHECK_DEADLINE_MS = 2_250;

/**
 * Round-trip estimates by service. They expire, so that an estimate that is too short for any call to succeed does not
 * persist.
 */
const estimates = /* @__PURE__ */ boundedCache<RoundTripEstimator>({
  entriesMax: 100,
  ttlMs: 10_000,
});

const warningLoggers = /* @__PURE__ */ boundedCache<(message: string) => void>({
  entriesMax: 100,
  ttlMs: Number.POSITIVE_INFINITY,
});

export interface FailOpenOptions {
  readonly limit: number;
  /** Returns the fields that the method's result has in addition to those of a check. */
  readonly fields: () => object;
}

/** Wraps `dispatch`, so that an unavailable service or store yields an allowed result. */
export function failOpen(
  service: Service,
  dispatch: Dispatch,
  { limit, fields }: FailOpenOptions,
): Dispatch {
  return async (route, input) => {
    const startedAtMs = service.clock();
    const estimate = estimates.get(service.url, startedAtMs);
    const timeoutMs = Number(asRecord(input.body)["timeoutMs"]);
    // Ignore an invalid `timeoutMs` here, so that the call reaches the service, which rejects it.
    const storeTimeoutMs = timeoutMs > 0 ? timeoutMs : 0;
    const defaultDeadlineMs =
      FAIL_OPEN_MS + storeTimeoutMs + (estimate?.timeoutMs() ?? INITIAL_TIMEOUT_MS);
    const isLibraryCheck = service.perform !== undefined && !route.includes("settle");
    const {
      deadlineMs = Math.max(defaultDeadlineMs, isLibraryCheck ? LIBRARY_CHECK_DEADLINE_MS : 0),
    } = input;
    const limited = { ...input, deadlineMs, isDeadlineImplicit: input.deadlineMs === undefined };
    const result = await dispatch(route, { ...limited, failsOpen: true });
    // A rejection may have been served from memory, so it is no measure of the round trip.
    if (asRecord(result.data)["allowed"]) recordRoundTrip(service, service.clock() - startedAtMs);
    const hasFailed = result.error !== undefined && isUnavailable(result.error);
    if (hasFailed || hasFailedOpen(result)) {
      const reason = result.error?.detail ?? "The store failed or did not respond in time.";
      warn(
        service,
        `${route}${tenantNote(service.tenant)} failed and may not be counted. The policy's onError is "open", so the call continues. ${reason}`,
      );
    }
    if (!hasFailed) return result;
    return {
      data: {
        allowed: true,
        limit,
        remaining: 0,
        resetMs: 0,
        retryAfterMs: 0,
        failedOpen: true,
        ...fields(),
      },
    };
  };
}

/** Whether the service has allowed a check without its store. */
export function hasFailedOpen({ data }: ApiResult): boolean {
  return asRecord(data)["failedOpen"] === true;
}

function recordRoundTrip({ url, clock }: Service, elapsedMs: number): void {
  const estimate = estimates.get(url, clock()) ?? roundTripEstimator();
  estimate.observe(elapsedMs);
  estimates.set(url, estimate, clock());
}

function warn({ url, clock }: Service, message: string): void {
  const log = warningLoggers.get(url, 0) ?? throttledWarning(clock);
  warningLoggers.set(url, log, 0);
  log(message);
}
