/**
 * @module
 * One call of an operation, retried where that is safe until it gets a response or reaches its deadline.
 *
 * Invariants:
 *
 * 1. All copies of a write carry the same idempotency key. So it takes effect once or never.
 * 2. A write that may have taken effect is sent again only if it has such a key, or if a repeat changes nothing.
 * 3. Once a copy may have taken effect, a later refusal does not mean `not_applied`, unless it says `neverApplied`.
 *
 * Only `retryable` errors are retried, and never a write that is `applied`. The pause before a retry grows exponentially, and
 * is at least the service's `Retry-After`.
 */

import { asRecord } from "../kernel/as-record.ts";
import { backoffMs, exchange, type Fetch, pause, type Timeout } from "./abortable.ts";
import { badHeader, headerProblem } from "./header-check.ts";
import {
  ATTEMPT_MS_FIRST,
  ATTEMPTS_MAX,
  DEADLINE_MS_MAX,
  SERVICE_MS_MAX,
  TRAVEL_MS,
  uploadMs,
} from "./limits.ts";
import type { Problem } from "./problem.ts";
import { type ApiRequest, type Input, requestOf, unusableParameter } from "./request.ts";
import { type Answer, noAnswer, readAnswer } from "./response.ts";
import { isRead, isRepeatable, isStream, type Route } from "./routes.ts";

export interface Service {
  /** Without a slash at the end. */
  readonly url: string;
  readonly key: string | undefined;
  /** In the library, the settings that tell apart two Redis databases with the same `url` here. */
  readonly database?: readonly unknown[];
  readonly deadlineMs: number;
  readonly fetch: Fetch;
  /** Milliseconds that never go back, like those of `performance`. */
  readonly clock: () => number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Whether a `retryable` error would only recur if this caller retried. */
  readonly isFinal?: (error: Problem) => boolean;
  /** Answers without HTTP, within `serviceMs` beside the wait of the request. */
  readonly perform?: (
    request: ApiRequest,
    serviceMs: number,
    signal?: AbortSignal,
  ) => Promise<Answer>;
  /** Runs a call of `route`, with all its attempts, in a span. */
  readonly trace?: (route: Route, call: () => Promise<Answer>) => Promise<Answer>;
}

/** @throws the reason of `input.signal` as soon as it is aborted, and the errors of Next.js */
export function call(service: Service, route: Route, input: Input): Promise<Answer> {
  const work = () => callWithRetries(service, route, input);
  return service.trace?.(route, work) ?? work();
}

async function callWithRetries(service: Service, route: Route, input: Input): Promise<Answer> {
  const { signal } = input;
  const deadlineMs = input.deadlineMs ?? service.deadlineMs;
  const request = requestOf(service, route, input);
  if (!request) return badPath(route, input);
  signal?.throwIfAborted();
  if (!(deadlineMs > 0)) return { error: withoutTime(request, deadlineMs) };
  const endsAtMs = service.clock() + request.waitMs + Math.min(deadlineMs, DEADLINE_MS_MAX);
  const mayRepeat = isRepeatable(route, input.body);
  const sendingMs = typeof request.body === "string" ? uploadMs(request.body.length) : 0;
  let mayHaveActed = false;
  for (let attempt = 0; ; attempt += 1) {
    const leftMs = endsAtMs - service.clock();
    const growingMs = request.waitMs + sendingMs + ATTEMPT_MS_FIRST * 2 ** attempt;
    const timeoutMs = mayRepeat ? Math.min(leftMs, growingMs) : leftMs;
    const answer = await send(service, request, { timeoutMs, signal });
    const { error } = answer;
    if (!error) return answer;
    mayHaveActed ||= error.outcome === "unknown";
    // Equal jitter (Brooker, "Exponential Backoff And Jitter"): callers do not all come back at the same moment.
    const jitter = 0.5 + service.random() / 2;
    const pauseMs = Math.max(error.retryAfterMs ?? 0, backoffMs(attempt) * jitter);
    // An attempt without time beside its wait would only say so, and not what is wrong.
    const neededMs = pauseMs + request.waitMs + backoffMs(0);
    const isLast = attempt + 1 >= ATTEMPTS_MAX || neededMs >= endsAtMs - service.clock();
    // The cache only saves its caller some work. So it is asked again only while another one is doing that work.
    const isUseless = !error.retryable || (route.includes("/loaded/") && error.code !== "deadline");
    const isUnsafe = error.outcome === "applied" || (error.outcome === "unknown" && !mayRepeat);
    const isStale = input.failsOnContention && error.code === "contended" && !mayHaveActed;
    const giveUp = () => {
      answer.report?.();
      return { ...answer, error: finalProblem(error, request, mayHaveActed) };
    };
    if (isLast || service.isFinal?.(error) || isUseless || isUnsafe || isStale) return giveUp();
    await pause(pauseMs, signal);
    signal?.throwIfAborted();
    // The pause ends late if the event loop was blocked or the machine was asleep.
    if (endsAtMs - service.clock() <= request.waitMs) return giveUp();
  }
}

/** The deadline of one call may have been computed, and have passed. Any other one that is not positive is a mistake. */
function withoutTime({ route, input }: ApiRequest, deadlineMs: number): Problem {
  const hasPassed = deadlineMs === input.deadlineMs && deadlineMs <= 0;
  if (!hasPassed) {
    return badHeader({ at: "deadlineMs", message: `must be a positive number, not ${deadlineMs}` });
  }
  return {
    code: "deadline",
    status: 504,
    retryable: true,
    detail: `deadlineMs is ${deadlineMs}, so the request was not sent.`,
    ...(!isRead(route) && { outcome: "not_applied" }),
  };
}

/**
 * Sends it once.
 *
 * @param travelMs how much of the timeout is kept from the service, so that its error still arrives
 * @throws the reason of `timeout.signal`, and the errors of Next.js
 */
export async function send(
  service: Pick<Service, "fetch" | "perform">,
  request: ApiRequest,
  timeout: Timeout,
  travelMs: number = TRAVEL_MS,
): Promise<Answer> {
  const { url, method, body = null, headers, waitMs } = request;
  const invalid = headerProblem(headers);
  if (invalid) return { error: invalid };
  // A heartbeat may be sent after its lease has ended. The service rejects a deadline below 1.
  const timeMs = Math.max(1, timeout.timeoutMs - waitMs);
  const serviceMs = Math.ceil(Math.min(SERVICE_MS_MAX, Math.max(timeMs - travelMs, timeMs * 0.75)));
  if (service.perform) return service.perform(request, serviceMs, timeout.signal);
  const init = {
    method,
    body,
    headers: { ...headers, "Kv-Deadline-Ms": `${serviceMs}` },
    redirect: "manual",
  } as const;
  const read = (response: Response) => readAnswer(request, response);
  try {
    return await exchange(service.fetch, url, init, read, timeout, isStream(request.route));
  } catch (error) {
    timeout.signal?.throwIfAborted();
    // Not about the request: by such an error Next.js learns that a page cannot be built beforehand.
    if (asRecord(error)["digest"]) throw error;
    return noAnswer(request, error);
  }
}

/** The problem of the last attempt, with what is true of all of them together. */
function finalProblem(
  error: Problem,
  { idempotencyKey, route, url }: ApiRequest,
  mayHaveActed: boolean,
): Problem {
  const isUnknown = mayHaveActed && error.outcome !== "applied" && !error.neverApplied;
  const isOlder = error.code === "no_such_endpoint" || error.code === "method_not_allowed";
  return {
    ...error,
    ...(isUnknown && { outcome: "unknown" }),
    ...(idempotencyKey !== undefined && { idempotencyKey }),
    ...(isOlder && {
      detail: `${new URL(url).origin} has no operation "${route}". Update the service, add the pattern to its tooling mount, or check the address.`,
    }),
  };
}

/** For input of which `requestOf` cannot make a URL. */
export function badPath(route: Route, { path }: Input): Answer {
  const name = unusableParameter(route, path);
  const detail = `${name} must be a non-empty, well-formed string other than "." and "..".`;
  return { error: { code: "bad_path", status: 0, retryable: false, detail } };
}
