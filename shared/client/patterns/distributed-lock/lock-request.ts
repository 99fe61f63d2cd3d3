/** @module The requests that acquire, renew and release a lease. */

import type { Operations } from "../../api.ts";
import { badPath, call, type Service, send } from "../../call/call.ts";
import { buildRequest, type Input } from "../../call/request.ts";
import type { Route } from "../../call/routes.ts";
import { RESPONSE_TIMEOUT_MS_MIN } from "../../limits.ts";
import type { Fetch, Timeout } from "../../platform/abortable.ts";
import type { HeartbeatThread } from "../../platform/heartbeat-thread.ts";
import type { Problem } from "../../problem.ts";

export const LOCK = "/distributed-lock/{space}/locks/{name}";

export interface LockService extends Pick<Service, "perform" | "trace" | "keepAlive" | "tenant"> {
  /** Address of the service, without `/distributed-lock`. */
  readonly url: string;
  readonly key: string | undefined;
  readonly fetch: Fetch;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Sends the heartbeats while `work` blocks this thread. */
  readonly heartbeatThread?: HeartbeatThread | undefined;
}

export type LockRequest = readonly [route: Route, input: Input];

export interface LeaseResult {
  readonly data: Operations["POST /distributed-lock/{space}/acquire"]["data"];
  readonly error?: Partial<Problem> | undefined;
  /**
   * The earliest possible end of the lease, by the caller's clock. The lease started at least `waitedMs` after the
   * request was sent, however late the response arrived.
   */
  readonly endsAtMs: number;
  /** The time from sending the request to its response, including any wait in the queue. */
  readonly tookMs: number;
}

/**
 * Sends one attempt of a request. It never hangs, whatever `fetch` does. `timeoutMs` is in addition to the request's
 * wait time.
 */
export async function sendOnce(
  service: LockService,
  [route, input]: LockRequest,
  { timeoutMs, signal }: Timeout,
  transitMs?: number,
): Promise<LeaseResult> {
  const sentAtMs = service.clock();
  const request = buildRequest(service, route, input);
  const work = async () =>
    request
      ? send(service, request, { timeoutMs: request.waitMs + timeoutMs, signal }, transitMs)
      : badPath(route, input);
  const { data, error } = await (service.trace?.(route, work) ?? work());
  const lease = (data ?? {}) as LeaseResult["data"];
  const { waitedMs = 0, expiresInMs = 0 } = lease;
  const endsAtMs = sentAtMs + waitedMs + expiresInMs;
  return { data: lease, error, endsAtMs, tookMs: service.clock() - sentAtMs };
}

/** Returns the problem if the release failed. It is retried for as long as the lease has left. */
export async function releaseLease(
  service: LockService,
  { lease, ...path }: { space: string; name: string | undefined; lease: string },
  leftMs: number,
): Promise<Problem | undefined> {
  const deadlineMs = Math.max(RESPONSE_TIMEOUT_MS_MIN, leftMs);
  const input = { path, body: { lease } };
  return (await call({ ...service, deadlineMs }, `POST ${LOCK}/release`, input)).error;
}
