/**
 * @module
 * Serves a method's request by calling its endpoint directly: no Request, no routing, no API key. Data passes through JSON in
 * both directions, so that a caller gets what it would get over HTTP, and shares no object with a cache.
 */

import type { ApiRequest } from "../../../shared/client/call/request.ts";
import type { ApiResult, ResponseLike } from "../../../shared/client/call/response.ts";
import { onAbort } from "../../../shared/client/platform/abortable.ts";
import type { WorkerEnv } from "../../../shared/config/read-binding.ts";
import { type Deps, depsFor } from "../../runtime/deps.ts";
import type { Principal } from "../../runtime/keyring.ts";
import { type Problem, problemParts } from "../../runtime/problem-reply.ts";
import { findWaitUntil, keepAlive } from "../../runtime/wait-until.ts";
import type { Endpoint, IncomingBody, IncomingCall } from "../endpoint.ts";
import { neededNoStore } from "../metrics/own-calls.ts";
import { type CallResult, perform, recordMetrics } from "../perform.ts";
import { tooLarge } from "../problems/common-problems.ts";
import type { ContentReply, ReplyHeaders } from "../reply.ts";
import type { RequestMemory } from "../request/memory-limit.ts";
import { Overloaded } from "../request/overloaded.ts";
import { isUtf8Within } from "../request/utf8-text.ts";
import { missingPattern } from "./missing-pattern.ts";

export interface DirectScope {
  /** Each pattern's endpoints, keyed by the route name that the client uses. */
  readonly endpoints: ReadonlyMap<string, () => ReadonlyMap<string, Endpoint>>;
  readonly env: WorkerEnv;
  readonly principal: Principal;
}

export function findEndpoint(
  endpoints: DirectScope["endpoints"],
  route: string,
): Endpoint | undefined {
  const [, id = ""] = route.split("/", 2);
  return endpoints.get(id)?.().get(route);
}

/** @throws the reason of `signal`, as soon as it is aborted */
export async function callEndpoint(
  { endpoints, env, principal }: DirectScope,
  request: ApiRequest,
  deadlineMs: number,
  signal: AbortSignal | undefined,
): Promise<ApiResult> {
  const endpoint = findEndpoint(endpoints, request.route);
  if (endpoint === undefined) return { error: missingPattern(request.route.split("/")[1]) };
  // Look up `waitUntil` in advance, because an abort ends the call immediately and cannot wait for the lookup.
  if (signal !== undefined) await findWaitUntil();
  signal?.throwIfAborted();
  let pendingKeepAlive: Promise<void> | undefined;
  const waitUntil = (work: Promise<unknown>) => {
    pendingKeepAlive = keepAlive(work) ?? pendingKeepAlive;
  };
  const startedAtMs = performance.now();
  const { operation, takesBytes = false } = endpoint.spec;
  const deps = depsFor(env, { deadlineMs, waitUntil, operation: () => operation });
  const incoming = new DirectCall(request, { deps, principal, takesBytes, signal });
  const pending = perform(endpoint, incoming).then((outcome) => {
    const durationMs = performance.now() - startedAtMs;
    const hasFailedOpen = request.input.failsOpen && outcome.status >= 500;
    const isExempt = hasFailedOpen || neededNoStore(deps.traffic, outcome);
    const report = () => recordMetrics(deps, operation, outcome, durationMs, !isExempt);
    // Defer the metrics of a stall: the method keeps waiting if its deadline allows, and a stall that ends in time must
    // not count as a failure.
    if (outcome.code === "stalled") return { ...toApiResult(outcome), report };
    report();
    // Release a lock or messages that arrived after the caller stopped waiting.
    if (outcome.reply.kind === "late" && signal?.aborted) outcome.reply.giveBack();
    const result = toApiResult(outcome);
    return pendingKeepAlive === undefined ? result : pendingKeepAlive.then(() => result);
  });
  if (signal === undefined) return await pending;
  return await new Promise((resolve, reject) => {
    const unlisten = onAbort(signal, () => {
      waitUntil(pending);
      reject(signal.reason);
    });
    pending.then(resolve, reject).finally(unlisten);
  });
}

/** Keeps `work` running even if the current request ends first. */
export async function outliveRequest<Result>(work: Promise<Result>): Promise<Result> {
  await keepAlive(work.catch(() => undefined));
  return await work;
}

function toApiResult({ reply, headers }: CallResult): ApiResult {
  switch (reply.kind) {
    case "problem":
      return toErrorResult(reply.problem);
    case "json":
      return { data: reply.inProcess ?? JSON.parse(JSON.stringify(reply.data)) };
    case "late":
      return { data: JSON.parse(reply.json()) };
    case "json_text":
      return { data: JSON.parse(reply.text), response: toResponseLike(reply.text, headers) };
    case "content": {
      const response = toResponseLike(reply.content, {
        ...headers,
        "Content-Type": reply.contentType,
      });
      return { data: response, response };
    }
    case "empty":
      return {};
    case "events":
      throw new TypeError("No method reads a stream. Use kv.request.");
  }
}

const ENCODER = new TextEncoder();

/**
 * Builds a minimal stand-in for a `Response`, because a real one costs more than the rest of the call. Its header
 * lookup is case-sensitive.
 */
function toResponseLike(body: ContentReply["content"], headers: ReplyHeaders): ResponseLike {
  return {
    ok: true,
    headers: { get: (name) => headers[name] ?? null },
    // Copied, because `body` may be a view of a larger buffer, or shared with concurrent reads.
    arrayBuffer: async () =>
      new Uint8Array(typeof body === "string" ? ENCODER.encode(body) : body).buffer,
  };
}

function toErrorResult(problem: Problem): ApiResult {
  return { error: JSON.parse(problemParts(problem).body) };
}

interface CallContext {
  readonly deps: Deps;
  readonly principal: Principal;
  readonly takesBytes: boolean;
  readonly signal: AbortSignal | undefined;
}

class DirectCall implements IncomingCall {
  readonly deps: Deps;
  readonly method: string;
  readonly url: string;
  readonly params: IncomingCall["params"];
  readonly query: IncomingCall["query"];
  readonly isByKey = false;
  readonly isInProcess = true;
  readonly definition: IncomingCall["definition"];
  readonly #request: ApiRequest;
  readonly #context: CallContext;

  constructor(request: ApiRequest, context: CallContext) {
    const { route, input } = request;
    this.deps = context.deps;
    this.method = request.method;
    this.url = request.url;
    this.params = toStrings(input.path, (name) => route.includes(`{${name}}`));
    this.query = toStrings(input.query);
    this.definition = input.definition;
    this.#request = request;
    this.#context = context;
  }

  caller(): Principal {
    return this.#context.principal;
  }

  header(name: string): string | undefined {
    // A JavaScript caller may pass a number as an idempotency key.
    return this.#request.headers[name]?.toString();
  }

  signal(): AbortSignal {
    return this.#context.signal ?? new AbortController().signal;
  }

  body(bytesMax: number, { hasRoomFor }: RequestMemory): IncomingBody {
    const { body } = this.#request;
    if (body instanceof Uint8Array) {
      if (body.length > bytesMax) return tooLarge({ what: "body", bytesMax });
      if (!hasRoomFor(body.length)) throw new Overloaded();
      return body as Uint8Array<ArrayBuffer>;
    }
    const text = String(body ?? "");
    if (!isUtf8Within(text, bytesMax)) return tooLarge({ what: "body", bytesMax });
    const encoded = this.#context.takesBytes
      ? (ENCODER.encode(text) as Uint8Array<ArrayBuffer>)
      : text;
    if (!hasRoomFor(encoded.length)) throw new Overloaded();
    return encoded;
  }
}

/** Converts parameter values to the strings that a URL would carry. */
function toStrings(
  values: Readonly<Record<string, unknown>> = {},
  shouldInclude: (name: string) => boolean = () => true,
): Record<string, string> {
  const texts: Record<string, string> = {};
  for (const [name, value] of Object.entries(values)) {
    if (value !== undefined && shouldInclude(name)) texts[name] = String(value);
  }
  return texts;
}
