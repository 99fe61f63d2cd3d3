/**
 * @module
 * The HTTP client of the k6 scenarios ("journeys"). One call sends one request and returns the response. An invalid
 * JSON body must not crash the scenario: it is counted as a wrong response.
 */
import { sleep } from "k6";
import http, { type Params, type RefinedResponse } from "k6/http";
import {
  findRefusal,
  isErrorPage,
  type Refusal,
} from "../../../local/command-support/edge-responses.ts";
import type { Call } from "../../../local/command-support/plain-requests.ts";
import { refusalLine, TIMEOUT_LINE } from "../../protocol/k6-output.ts";
import type { Settings } from "./settings.ts";

/** Longer than any deadline that the service accepts, so that late responses still arrive. */
const REQUEST_TIMEOUT = "15s";

/** k6's error codes for a request and for a connection attempt that timed out. */
const TIMEOUT_CODES: readonly number[] = [1_050, 1_211];

/** Requests that `sendAll` keeps in flight. k6 sends no more to one host, so a larger batch would hide a timeout for longer. */
export const BATCH_SIZE = 6;

/** How often `sendAll` retries a call while the service is busy, and the delay before the first retry. */
const RETRIES_MAX = 6;
const RETRY_PAUSE_S = 0.5;
/** The longest deadline that the service accepts. */
const MAX_DEADLINE_MS = "10000";

/**
 * The statuses that are retried: no response, rate limited, unavailable and timed out. They reveal nothing about the
 * stored data.
 */
const BUSY_STATUSES: readonly number[] = [0, 429, 503, 504];

export interface HttpResponse {
  readonly status: number;
  readonly text: string;
  /** k6's error code for a failed request (1000 and up), or 0. */
  readonly errorCode: number;
  /** Sending + waiting + receiving, in milliseconds. */
  readonly durationMs: number;
  /** Whether this is an error page of a deployment's edge. */
  readonly isErrorPage?: boolean;
  readonly refusal?: Refusal | null;
  /** Whether `sendAll` had to send the call to a deployment again, so that an earlier attempt may have been applied. */
  readonly isRetry?: boolean;
  header(name: string): string | null;
  /** Parses the body as JSON. Returns `null` if it is not valid JSON. */
  json(): unknown;
}

export interface Client {
  /** Sends one request, without retries. All measured requests use this method. */
  send(call: Call): HttpResponse;
  /**
   * Sends all calls, at most `BATCH_SIZE` at a time, and returns the responses in the same order. Intended for setup
   * and verification, which are not measured. Calls are retried while the service is busy, so writes must be
   * idempotent. Throws if the edge does not let a call through, because that says nothing about the pattern.
   */
  sendAll(calls: readonly Call[]): HttpResponse[];
  /** Like `sendAll`, but without retries. */
  sendAllOnce(calls: readonly Call[]): HttpResponse[];
  /** Whether the service is a deployment, or is being overloaded on purpose. */
  readonly mayReject: boolean;
  /** Whether a request may or may not have been applied. Never true unless `mayReject` is. */
  isUnknown(response: HttpResponse): boolean;
}

type Service = Pick<Settings, "url" | "key" | "accessHeaders" | "task" | "isRemote">;

export const hasTimedOut = ({ errorCode }: HttpResponse): boolean =>
  TIMEOUT_CODES.includes(errorCode);

/** Tells the lab about a timeout or a refusal, so that it can stop, and marks the responses of the edge. */
function inspect({ task, isRemote }: Service, response: HttpResponse): HttpResponse {
  if (task !== null && hasTimedOut(response)) console.log(TIMEOUT_LINE);
  if (response.status < 300 || response.header("Kv-Request-Id") !== null) return response;
  const refusal = findRefusal(response);
  if (task !== null && refusal !== null) console.log(refusalLine(refusal));
  return { ...response, refusal, isErrorPage: isRemote && isErrorPage(response) };
}

export function createClient(service: Service): Client {
  const { isRemote, task } = service;
  const mayReject = isRemote || (task?.kind === "load" && task.load.expectsRejections === true);
  return {
    mayReject,
    send(call) {
      const { method, url, body, params } = buildRequest(service, call);
      return inspect(service, reply(http.request(method, url, body, params)));
    },
    sendAll: (calls) => sendWithRetries(service, calls),
    sendAllOnce: (calls) => sendInBatches(service, calls),
    isUnknown: (response) => mayReject && isBusy(response),
  };
}

/** Asks the lab for a turn. The request carries no credentials. */
export function askForTurn(url: string): number {
  const jar = new http.CookieJar();
  const params: Params = { headers: {}, timeout: REQUEST_TIMEOUT, responseType: "text", jar };
  const { status, text } = reply(http.request("GET", url, null, params));
  if (status !== 200) throw new Error(`The lab did not grant a turn: status ${status}.`);
  return Number(text);
}

function sendWithRetries(service: Service, calls: readonly Call[]): HttpResponse[] {
  const replies = sendInBatches(service, calls);
  for (let retry = 1; retry <= RETRIES_MAX; retry += 1) {
    const busyIndexes = [...replies.keys()].filter((index) => isBusy(replies[index]));
    if (busyIndexes.length === 0) break;
    sleep(RETRY_PAUSE_S * retry);
    const retried = sendInBatches(
      service,
      busyIndexes.flatMap((index) => calls[index] ?? []),
    );
    for (const [at, index] of busyIndexes.entries()) {
      const received = retried[at];
      if (received) replies[index] = { ...received, isRetry: service.isRemote };
    }
  }
  const lost = replies.find((one) => one.isErrorPage || (service.isRemote && one.status === 0));
  if (lost !== undefined) {
    const what = lost.isErrorPage
      ? `an error page of the edge (status ${lost.status})`
      : "no response";
    throw new Error(`A request still got ${what} after ${RETRIES_MAX} retries.`);
  }
  return replies;
}

const isBusy = (reply: HttpResponse | undefined): boolean =>
  reply !== undefined && (reply.isErrorPage === true || BUSY_STATUSES.includes(reply.status));

function sendInBatches(service: Service, calls: readonly Call[]): HttpResponse[] {
  const replies: HttpResponse[] = [];
  for (let from = 0; from < calls.length; from += BATCH_SIZE) {
    const requests = calls.slice(from, from + BATCH_SIZE).map((call) => {
      const prepared = buildRequest(service, call);
      const headers = { ...prepared.params.headers, "Kv-Deadline-Ms": MAX_DEADLINE_MS };
      return { ...prepared, params: { ...prepared.params, headers } };
    });
    for (const received of Object.values(http.batch(requests))) {
      const response = inspect(service, reply(received));
      if (response.refusal) throw new Error(`Cloudflare refused a request: ${response.refusal}.`);
      replies.push(response);
    }
  }
  return replies;
}

function buildRequest({ url: baseUrl, key: apiKey, accessHeaders }: Service, call: Call) {
  const headers: Record<string, string> = { Authorization: `Bearer ${apiKey}` };
  if (call.cookie !== undefined)
    Object.assign(headers, { Cookie: call.cookie, Origin: parseOrigin(baseUrl) });
  Object.assign(headers, accessHeaders, call.headers);
  if (call.body !== undefined) headers["Content-Type"] = "application/json";
  if (call.idempotencyKey !== undefined) headers["Idempotency-Key"] = call.idempotencyKey;
  const params: Params = { headers, timeout: REQUEST_TIMEOUT, responseType: "text" };
  // Use a fresh cookie jar, or k6 would send cookies that earlier responses set.
  params.jar = new http.CookieJar();
  return {
    method: call.method,
    url: baseUrl + call.path,
    body: call.body === undefined ? null : JSON.stringify(call.body),
    params,
  };
}

function parseOrigin(url: string): string {
  return /^[a-z]+:\/\/[^/]+/.exec(url)?.[0] ?? url;
}

function reply(response: RefinedResponse<"text">): HttpResponse {
  return {
    status: response.status,
    text: typeof response.body === "string" ? response.body : "",
    errorCode: response.error_code,
    durationMs: response.timings.duration,
    // Header names arrive in Go's canonical form: `Kv-Cost`, `Etag`.
    header: (name) => response.headers[name] ?? null,
    json() {
      try {
        return JSON.parse(typeof response.body === "string" ? response.body : "");
      } catch {
        return null;
      }
    },
  };
}
