/**
 * @module
 * The client of `export` and `import`. The library's six attempts can be over in two seconds, but a transfer must outlast a
 * network drop or a restart. So once the target has responded, a request is retried until its deadline. That deadline
 * counts only the time awake, so that a transfer also outlasts a sleep.
 *
 * Every attempt of a write carries the same idempotency key. Otherwise a delayed copy of a batch that clears a store could
 * delete the keys that were restored after it.
 *
 * On a slow link, writes take turns (`upload-window.ts`), and reads take their time (`patient-reads.ts`). Neither counts
 * towards the deadline while data is moving.
 */

import { call, type Service } from "../../../shared/client/call/call.ts";
import { type Input, withSerializedBody } from "../../../shared/client/call/request.ts";
import { isRead, isSafeToRetry } from "../../../shared/client/call/retry-rules.ts";
import type { Route } from "../../../shared/client/call/routes.ts";
import { WriteInDoubt } from "../../../shared/client/call/write-in-doubt.ts";
import type { Client } from "../../../shared/client/index.ts";
import { DEADLINE_MS_MAX, SERVICE_DEADLINE_MS_MAX } from "../../../shared/client/limits.ts";
import { requester } from "../../../shared/client/methods/invoke.ts";
import { type Fetch, pause } from "../../../shared/client/platform/abortable.ts";
import { clock, random } from "../../../shared/client/platform/platform.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { withCachedBody } from "../../../shared/kernel/json/lossless-numbers.ts";
import { TIMERS_HEADER } from "../../../shared/tooling.ts";
import { targetFetch } from "../../command-support/target-fetch.ts";
import { probeUrl, type SendProbe } from "../target/find-target.ts";
import { withPatientReads } from "./patient-reads.ts";
import { FLIGHT_MS, type UploadOutcome, UploadWindow } from "./upload-window.ts";

export interface TargetClient extends Pick<Client, "request"> {
  /** The size of the largest batch that the link is known to carry in time. */
  uploadBytesMax?(): number;
}

/** The pause after the library has used up its attempts. */
const PAUSE_MS = 500;
/** With less time than this, a retry would only time out, and hide the real error. */
const RETRY_TIME_MS_MIN = 500;
/** A smaller write takes no time on any link, so it need not wait for its turn. */
const UPLOAD_BYTES_MIN = 2_000;
/** An upload that fails after this long has probably run out of time. */
const UPLOAD_TIMEOUT_MS = 2 * FLIGHT_MS;
/** How often a download that breaks off gets a new deadline. */
const DOWNLOAD_RESTARTS_MAX = 3;
const RETRY_NOTICE = `A request failed. Retrying each request for up to ${DEADLINE_MS_MAX / 1_000} seconds.`;

interface Connection {
  readonly url: string;
  readonly key: string;
  /** Whether the target has already responded to a probe. */
  readonly hasResponded: boolean;
  readonly log: (sentence: string) => void;
  /** Ends the extra retries, but no request in progress. */
  readonly signal: AbortSignal;
}

/** Returns a function that creates a client for a tenant, by default the API key's tenant. */
export function connect(
  { url, key, hasResponded, log, signal }: Connection,
  send: Fetch = targetFetch,
): (tenant?: string) => TargetClient {
  const fetch: Fetch = async (address, init) => {
    // An older service ignores a header, but would reject a query parameter.
    const headers = { ...init.headers, [TIMERS_HEADER]: "true" };
    const response = await send(address, { ...init, headers }).catch((error: unknown) => {
      if (hasResponded) log(RETRY_NOTICE);
      throw error;
    });
    hasResponded ||= response.headers.has("Kv-Request-Id");
    return await withCachedBody(response);
  };

  const uploads = new UploadWindow();

  /** Makes one call of the library. An upload that times out gives up its turn, so that the retry obeys the lower bound. */
  async function callOnce(service: Service, route: Route, input: Input, time: RequestTime) {
    const deadlineMs = () => Math.max(RETRY_TIME_MS_MIN, time.endsAtMs - performance.now());
    if (isRead(route)) {
      let receivedAtMs = -Infinity;
      const patient = withPatientReads(service, () => {
        receivedAtMs = performance.now();
      });
      const result = await call(patient, route, { ...input, deadlineMs: deadlineMs() });
      const isDownloadCut = result.error?.code === "no_answer" && receivedAtMs > -Infinity;
      if (isDownloadCut && ++time.restarts <= DOWNLOAD_RESTARTS_MAX)
        time.endsAtMs = receivedAtMs + DEADLINE_MS_MAX;
      return result;
    }
    const bytes = bodyBytes(input);
    const isUpload = bytes >= UPLOAD_BYTES_MIN;
    // Giving up early on a busy service or link would add to its load, because a retry of a batch is twice the work.
    const patience = (isUpload || isMset(route)) && { firstAttemptMs: SERVICE_DEADLINE_MS_MAX };
    const sent = { ...input, ...patience };
    if (!isUpload) return await call(service, route, { ...sent, deadlineMs: deadlineMs() });
    const queuedAtMs = performance.now();
    const release = await uploads.reserve(bytes, time.startsAtMs);
    const sentAtMs = performance.now();
    time.endsAtMs += Math.max(0, uploads.deliveredAtMs - queuedAtMs);
    const isLate = () => performance.now() - sentAtMs > UPLOAD_TIMEOUT_MS;
    const isFinal = () => hasResponded && input.isResentByCaller === true && isLate();
    let outcome: UploadOutcome = "failed";
    try {
      const result = await call({ ...service, isFinal }, route, {
        ...sent,
        deadlineMs: deadlineMs(),
      });
      if (!result.error) outcome = "delivered";
      else if (result.error.retryable && isLate()) outcome = "timed out";
      return result;
    } finally {
      release(outcome);
    }
  }

  const requestWith = (service: Service) =>
    requester(async (route, input) => {
      const startsAtMs = performance.now();
      const time = { startsAtMs, endsAtMs: startsAtMs + DEADLINE_MS_MAX, restarts: 0 };
      const { writeInDoubt = new WriteInDoubt() } = input;
      const mayRetry = isSafeToRetry(route, input.body);
      const shared = withSerializedBody(route, {
        ...input,
        writeInDoubt,
        isResentByCaller: mayRetry,
      });
      let result = await callOnce(service, route, shared, time);
      while (
        hasResponded &&
        mayRetry &&
        (result.error?.retryable || isBatchUnsettled(route, result.data))
      ) {
        const { outcome, retryAfterMs = 0 } = result.error ?? {};
        const pauseMs = Math.max(PAUSE_MS, retryAfterMs);
        if (outcome === "applied" || performance.now() + pauseMs >= time.endsAtMs) break;
        log(RETRY_NOTICE);
        await pause(pauseMs, signal);
        if (signal.aborted || time.endsAtMs - performance.now() < RETRY_TIME_MS_MIN) break;
        result = await callOnce(service, route, shared, time);
      }
      return result;
    });

  const service = { url, key, deadlineMs: DEADLINE_MS_MAX, clock, random, fetch };
  return (tenant) => ({
    request: requestWith({ ...service, ...(tenant && { tenant }) }),
    uploadBytesMax: () => uploads.bytesMax,
  });
}

/** The times are by `performance.now()`. */
interface RequestTime {
  readonly startsAtMs: number;
  endsAtMs: number;
  /** How many downloads of the response have broken off. */
  restarts: number;
}

function bodyBytes({ body, serialized }: Input): number {
  return body instanceof Uint8Array ? body.length : Buffer.byteLength(serialized?.json ?? "");
}

const isMset = (route: string) => route.endsWith("/mset");

/** Whether a key of an `mset` may have been written, although its write has not succeeded. */
export const isUnsettled = ({ outcome = "not_applied" }: { readonly outcome?: string }): boolean =>
  outcome !== "not_applied";

function isBatchUnsettled(route: string, data: unknown): boolean {
  const { items } = asRecord(data);
  return isMset(route) && Array.isArray(items) && items.some(isUnsettled);
}

/** Finding the API takes several probes. Those after the target's first response are retried too. */
export function retryProbes(
  { log, signal }: Pick<Connection, "log" | "signal">,
  send: SendProbe = probeUrl,
): SendProbe {
  let hasResponded = false;
  return async (url, key) => {
    const endsAtMs = performance.now() + DEADLINE_MS_MAX;
    for (;;) {
      const attempt = send(url, key);
      // A 429, or a status above 500, that is not ours comes from a gateway.
      const isReached = await attempt.then(
        ({ isOurs, status }) => isOurs || (status <= 500 && status !== 429),
        () => false,
      );
      hasResponded ||= isReached;
      if (isReached || !hasResponded || performance.now() + PAUSE_MS >= endsAtMs)
        return await attempt;
      log(RETRY_NOTICE);
      await pause(PAUSE_MS, signal);
      if (signal.aborted) return await attempt;
    }
  };
}
