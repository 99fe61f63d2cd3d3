/** @module Renews a lease while its work runs. */

import type { Input } from "../../call/request.ts";
import {
  HEARTBEAT_INTERVAL_MS_MIN,
  HEARTBEAT_TIMEOUT_ROUND_TRIPS,
  HEARTBEATS_PER_LEASE,
  REQUEST_TIMEOUT_MS,
  RESPONSE_TIMEOUT_MS_MIN,
} from "../../limits.ts";
import { pause, type Timeout } from "../../platform/abortable.ts";
import { sleepUntilRenewal } from "../../platform/event-loop-lag.ts";
import {
  type LeaseResult,
  LOCK,
  type LockRequest,
  type LockService,
  sendOnce,
} from "./lock-request.ts";

interface Heartbeat extends Input {
  readonly body: { readonly lease: string; readonly ttlMs: number };
  /** Aborted when the lease no longer needs renewing. */
  readonly signal: AbortSignal;
}

/**
 * Sends heartbeats until their signal is aborted, or calls `onLost` once the lease may have ended. Returns the time at
 * which the lease ends. It never rejects, because it is not awaited until the work has finished.
 */
export async function sendHeartbeats(
  service: LockService,
  granted: LeaseResult,
  input: Heartbeat,
  onLost: (reason: string) => void,
): Promise<number> {
  const { clock, heartbeatThread } = service;
  const { lease, ttlMs } = input.body;
  const workEnded = input.signal;
  const heartbeat: LockRequest = [`POST ${LOCK}/heartbeat`, input];
  let { data, endsAtMs } = granted;
  const leftMs = () => endsAtMs - clock();
  // The grant's duration may include time in the queue, so estimate the round trip from how much of the lease was
  // already gone on arrival.
  let roundTripMs = Math.min(granted.tookMs, Math.max(0, ttlMs - leftMs()));
  let wasSlow = false;
  // The last lease seems to end slightly before `maxHoldMs`, because it allows for clock drift and transit.
  const isLastLease = () => data.holdDeadlineInMs - data.expiresInMs < ttlMs / 50 + 5 + roundTripMs;
  try {
    while (!workEnded.aborted) {
      // The response has to arrive before the lease ends, so a distant caller renews earlier.
      const spareMs = leftMs() - roundTripMs;
      const intervalMs = Math.min(
        leftMs(),
        Math.max(HEARTBEAT_INTERVAL_MS_MIN, spareMs / HEARTBEATS_PER_LEASE),
      );
      const hasHeartbeatThread = heartbeatThread?.(lease, ttlMs, ...heartbeat) ?? false;
      // After a slow failure, the time is better spent waiting for the next response than pausing.
      const pauseMs = wasSlow ? 0 : intervalMs;
      const allowedMs: number = wasSlow
        ? Math.max(2 * intervalMs, RESPONSE_TIMEOUT_MS_MIN)
        : intervalMs;
      const lateMs = await sleepUntilRenewal(pauseMs, { clock, signal: workEnded }, ttlMs);
      if (workEnded.aborted) break;
      // The heartbeat thread may have renewed the lease while this thread was blocked, so only the service can confirm
      // when it ends.
      const isUncertain = hasHeartbeatThread && lateMs > intervalMs;
      // The timeout stays within the lease, and is short enough that a hung heartbeat leaves time for the next one.
      const expectedMs = Math.max(allowedMs, HEARTBEAT_TIMEOUT_ROUND_TRIPS * roundTripMs);
      const timeoutMs = isUncertain ? RESPONSE_TIMEOUT_MS_MIN : Math.min(leftMs(), expectedMs);
      // Reserve no time for transit: a late renewal is worth more than a timely error.
      const renew = (timeout: Timeout) => sendOnce(service, heartbeat, timeout, 0);
      const timeout = { timeoutMs, signal: workEnded };
      let result: LeaseResult | undefined;
      if (!isUncertain && (isLastLease() || leftMs() <= 0)) {
        // A retry cannot save this lease, and the service would blame its store for missing a tiny deadline. So only
        // the wait for the response ends with the lease.
        const reply = renew({ ...timeout, timeoutMs: REQUEST_TIMEOUT_MS });
        result = await waitAtMost(leftMs(), reply);
      } else result = await (wasSlow ? sendHedged(renew, timeout, intervalMs) : renew(timeout));
      wasSlow = result?.error !== undefined && result.tookMs > timeoutMs / 2;
      if (result && !result.error) {
        data = result.data;
        roundTripMs = result.tookMs;
      }
      endsAtMs = Math.max(endsAtMs, result?.endsAtMs ?? endsAtMs);
      if (result?.error?.status === 409 || leftMs() <= 0) {
        const reachedMaxHold = leftMs() <= 0 && isLastLease();
        onLost(reachedMaxHold ? "it was held for maxHoldMs" : "its lease expired or was ended");
        break;
      }
    }
  } catch {
    // Usually this is the abort from work that finished during a heartbeat.
    if (!workEnded.aborted) onLost("its heartbeat failed");
  } finally {
    heartbeatThread?.(lease, 0, ...heartbeat);
  }
  return endsAtMs;
}

/** Sends a second copy after `delayMs`, because the first may be either slow or lost. Returns the earlier result. */
async function sendHedged(
  sendCopy: (timeout: Timeout) => Promise<LeaseResult>,
  { timeoutMs, signal }: Timeout,
  delayMs: number,
): Promise<LeaseResult> {
  const first = sendCopy({ timeoutMs, signal });
  const result = await waitAtMost(delayMs, first);
  return result ?? Promise.race([first, sendCopy({ timeoutMs: timeoutMs - delayMs, signal })]);
}

/** Returns undefined if the reply takes longer. Leaves no timer behind. */
async function waitAtMost(
  ms: number,
  reply: Promise<LeaseResult>,
): Promise<LeaseResult | undefined> {
  const wait = new AbortController();
  const result = await Promise.race([reply, pause(ms, wait.signal)]).finally(() => wait.abort());
  return result ?? undefined;
}
