/**
 * @module
 * Selects the library's calls whose short timeouts can raise the alert. Their timeouts are the operator's choice, whereas
 * any HTTP caller can make its own requests time out.
 */
import type { StoreTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import type { ReplyHeaders } from "../reply.ts";

/** The requests that `kv.request` sends to the routes in this isolate. */
export const ownRequests = /* @__PURE__ */ new WeakSet<Request>();

/** Whether a call was served or rejected from memory. A flood of those must not hide that all other calls time out. */
export function neededNoStore(
  traffic: StoreTraffic,
  outcome: { readonly status: number; readonly alertOutcome?: unknown },
): boolean {
  const hasFailed = outcome.status >= 500 || Boolean(outcome.alertOutcome);
  return !hasFailed && traffic.spent().trips + traffic.objectTrips() === 0;
}

/** Whether the caller carries on without the store. Such a call counts neither as failed nor as served. */
export function failsOpen(outcome: {
  readonly isOptional?: boolean | undefined;
  readonly headers?: ReplyHeaders;
}): boolean {
  return outcome.isOptional === true || outcome.headers?.["Kv-Limiter"] === "fail-open";
}
