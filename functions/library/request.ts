/**
 * @module
 * Implements `patterns(env).request`, which returns a `Response` with its status and headers, and accepts bytes and
 * streams. Unlike the methods, it therefore goes through the pattern's HTTP routes, which run in this isolate.
 */
import { type ExecutionContext, Hono } from "hono";
import { call, type Service } from "../../shared/client/call/call.ts";
import type { Dispatch } from "../../shared/client/methods/invoke.ts";
import type { Fetch } from "../../shared/client/platform/abortable.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { missingPattern } from "../http/direct/missing-pattern.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { ownRequests } from "../http/metrics/own-calls.ts";
import type { Caller } from "../http/request/principal.ts";
import { findWaitUntil } from "../runtime/wait-until.ts";

/** Requests need an absolute URL. They never leave the isolate. */
const ORIGIN = "https://patterns.invalid";

const callers = new WeakMap<Request, Caller>();
/** Built on first use, so that a Worker that calls only methods does not pay for a router. */
const apps = new WeakMap<Pattern<string>, Hono>();

interface RequestScope {
  readonly patterns: readonly Pattern<string>[];
  readonly env: WorkerEnv;
  readonly caller: Caller;
}

export function routeDispatcher(
  { perform: _, ...service }: Service,
  { patterns, env, caller }: RequestScope,
): Dispatch {
  return async (route, input) => {
    const pattern = patterns.find(({ id }) => route.includes(` /${id}/`));
    if (pattern === undefined) return { error: missingPattern(route.split("/")[1]) };
    const fetch: Fetch = async (url, init) => {
      const waitUntil = await findWaitUntil();
      const context: ExecutionContext = { waitUntil, passThroughOnException() {}, props: {} };
      const request = new Request(url, init);
      callers.set(request, caller);
      // A stream may be a visitor's upload, whose speed decides how much time the store has.
      if (!(init.body instanceof ReadableStream)) ownRequests.add(request);
      return await getApp(pattern).fetch(request, env, context);
    };
    return await call({ ...service, url: ORIGIN, fetch }, route, input);
  };
}

function getApp(pattern: Pattern<string>): Hono {
  const app =
    apps.get(pattern) ??
    new Hono().route(`/${pattern.id}`, pattern({ caller: (c) => callers.get(c.req.raw) ?? null }));
  apps.set(pattern, app);
  return app;
}
