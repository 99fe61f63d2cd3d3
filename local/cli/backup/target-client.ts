/**
 * @module
 * The client of `export` and `import`. The library's six attempts can be over in two seconds, but a transfer must outlast a
 * network drop or a restart. So once the target has responded, a request is retried until its deadline. That deadline
 * counts only the time awake, so that a transfer also outlasts a sleep.
 *
 * Every attempt of a write carries the same idempotency key. Otherwise a delayed copy of a batch that clears a store could
 * delete the keys that were restored after it.
 */

import { call, type Service } from "../../../shared/client/call/call.ts";
import { isSafeToRetry } from "../../../shared/client/call/retry-rules.ts";
import { WriteInDoubt } from "../../../shared/client/call/write-in-doubt.ts";
import type { Client } from "../../../shared/client/index.ts";
import { DEADLINE_MS_MAX, SERVICE_DEADLINE_MS_MAX } from "../../../shared/client/limits.ts";
import { requester } from "../../../shared/client/methods/invoke.ts";
import { type Fetch, pause } from "../../../shared/client/platform/abortable.ts";
import { clock, random } from "../../../shared/client/platform/platform.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { withCachedBody } from "../../../shared/kernel/json/lossless-numbers.ts";
import { targetFetch } from "../../command-support/target-fetch.ts";
import { probeUrl, type SendProbe } from "../target/find-target.ts";

export type TargetClient = Pick<Client, "request">;

/** The pause after the library has used up its attempts. */
const PAUSE_MS = 500;
/** With less time than this, a retry would only time out, and hide the real error. */
const RETRY_TIME_MS_MIN = 500;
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
    const response = await send(address, init).catch((error: unknown) => {
      if (hasResponded) log(RETRY_NOTICE);
      throw error;
    });
    hasResponded ||= response.headers.has("Kv-Request-Id");
    return await withCachedBody(response);
  };

  const requestWith = (service: Service) =>
    requester(async (route, input) => {
      const endsAtMs = performance.now() + DEADLINE_MS_MAX;
      const { writeInDoubt = new WriteInDoubt() } = input;
      const mayRetry = isSafeToRetry(route, input.body);
      // Giving up early on a busy service would add to its load, because a retry of a batch is twice the work.
      const patience = isMset(route) && { firstAttemptMs: SERVICE_DEADLINE_MS_MAX };
      const shared = { ...input, ...patience, writeInDoubt, isResentByCaller: mayRetry };
      let result = await call(service, route, shared);
      while (
        hasResponded &&
        mayRetry &&
        (result.error?.retryable || isBatchUnsettled(route, result.data))
      ) {
        const { outcome, retryAfterMs = 0 } = result.error ?? {};
        const pauseMs = Math.max(PAUSE_MS, retryAfterMs);
        if (outcome === "applied" || performance.now() + pauseMs >= endsAtMs) break;
        log(RETRY_NOTICE);
        await pause(pauseMs, signal);
        const deadlineMs = endsAtMs - performance.now();
        if (signal.aborted || deadlineMs < RETRY_TIME_MS_MIN) break;
        result = await call(service, route, { ...shared, deadlineMs });
      }
      return result;
    });

  const service = { url, key, deadlineMs: DEADLINE_MS_MAX, clock, random, fetch };
  return (tenant) => ({ request: requestWith({ ...service, ...(tenant && { tenant }) }) });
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
      // A status above 500 that is not ours comes from a gateway.
      const isReached = await attempt.then(
        ({ isOurs, status }) => isOurs || status <= 500,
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
