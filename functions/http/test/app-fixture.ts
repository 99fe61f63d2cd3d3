/**
 * @module
 * The whole app with the routes of a test, called without a socket.
 */
import { type Sleep, sleep } from "../../../shared/kernel/time.ts";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import { createApp } from "../../app.ts";
import { createDepsFor, type RequestScope } from "../../runtime/deps.ts";
import type { Endpoint } from "../endpoint.ts";
import { toHono } from "../hono-routes.ts";
import { ProblemSchema } from "../openapi/responses.ts";
import { withLongDeadline } from "./long-deadline.ts";

/** Shortened, so that tests need not wait long until counts are delivered and stored. */
const briefSleep: Sleep = (ms) => sleep(ms / 20);

export interface TestResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** Returns the problem's code. Throws if the response is not a well-formed problem. */
  readonly code: string;
  json(): unknown;
}

export interface TestService {
  /** `path` may be a whole URL. Sends the API key, unless `headers` has its own Authorization, which may be empty. */
  call(
    path: string,
    init?: RequestInit & {
      readonly headers?: HeadersInit;
      /** Replaces the request's deadline, and may be longer than a header can ask for. */
      readonly deadlineMs?: number;
    },
  ): Promise<TestResponse>;
  /** What the handlers gave to `waitUntil`. */
  readonly works: Promise<unknown>[];
}

export interface TestServiceOptions {
  readonly env: Env;
  readonly key: string;
  readonly routes?: readonly Endpoint[];
  /** Bindings that differ from those of the test Worker. An empty one counts as not set. */
  readonly bindings?: Readonly<Record<string, string>>;
  /** Whether a request without a deadline gets the service's default, instead of the longest one. */
  readonly hasDefaultDeadline?: boolean;
}

/** `routes` are mounted at `/t`. */
export function createTestService({
  env,
  key,
  routes,
  bindings = {},
  hasDefaultDeadline = false,
}: TestServiceOptions): TestService {
  const depsFor = createDepsFor(briefSleep);
  function appWith(overrides: Partial<RequestScope>) {
    const app = createApp((given, request) => depsFor(given, { ...request, ...overrides }));
    if (routes !== undefined) app.route("/t", toHono(routes));
    return app;
  }
  const defaultApp = appWith({});
  const bound: Env = inOtherIsolate({ ...env, ...bindings });
  const works: Promise<unknown>[] = [];
  const context = {
    waitUntil: (work: Promise<unknown>) => works.push(work),
    passThroughOnException: () => undefined,
    props: {},
  } as unknown as ExecutionContext;
  return {
    works,
    async call(path, { deadlineMs, ...init } = {}) {
      const app = deadlineMs === undefined ? defaultApp : appWith({ deadlineMs });
      const headers = hasDefaultDeadline
        ? new Headers(init.headers)
        : withLongDeadline(init.headers);
      if (!headers.has("Authorization")) headers.set("Authorization", `Bearer ${key}`);
      if (headers.get("Authorization") === "") headers.delete("Authorization");
      const request = new Request(new URL(path, "http://shell.test"), { ...init, headers });
      return answerOf(await app.fetch(request, bound, context));
    },
  };
}

/** All test files share one metrics hub, so their failures raise alerts in it. */
export function withOwnHub(env: Env, name: string = crypto.randomUUID()): Env {
  const METRICS_HUB = { getByName: () => env.METRICS_HUB.getByName(name) };
  return { ...env, METRICS_HUB } as unknown as Env;
}

async function answerOf(response: Response): Promise<TestResponse> {
  const text = await response.text();
  const json = () => JSON.parse(text) as unknown;
  return {
    status: response.status,
    headers: response.headers,
    text,
    json,
    get code() {
      if (response.headers.get("Content-Type") !== "application/problem+json") {
        throw new Error(`no problem: ${response.status} ${text}`);
      }
      // A problem may have additional members (RFC 9457 section 3.2).
      const problem = ProblemSchema.parse(json());
      if (problem.status !== response.status) throw new Error("the problem has another status");
      return problem.code;
    },
  };
}
