/**
 * @module
 * A service whose endpoints run in this isolate. The library and the consumers' Durable Objects call it with the HTTP
 * client's methods.
 */
import type { Service } from "../../../shared/client/call/call.ts";
import { DEADLINE_MS } from "../../../shared/client/limits.ts";
import { clock, fetch, random } from "../../../shared/client/platform/platform.ts";
import type { WorkerEnv } from "../../../shared/config/read-binding.ts";
import { MAIN_TENANT, SCOPES, TENANT_SCOPES } from "../../../shared/config/scopes-and-tenants.ts";
import { sharedTimers } from "../../../shared/kernel/batching/shared-timers.ts";
import { once } from "../../../shared/kernel/once.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { after } from "../../../shared/kernel/time.ts";
import { traced } from "../../../shared/kernel/trace-hook.ts";
import { sharedEnv } from "../../runtime/shared-env.ts";
import { loadedRuntime } from "../../runtime/wait-until.ts";
import type { Endpoint } from "../endpoint.ts";
import type { Pattern } from "../hono/pattern-type.ts";
import { countMistakes } from "../metrics/count-mistakes.ts";
import { isSubrequestProblem } from "../problems/store-limits.ts";
import { type Caller, toPrincipal } from "../request/principal.ts";
import { callEndpoint, findEndpoint, outliveRequest } from "./call-endpoint.ts";
import { retryTogether } from "./retry-together.ts";

interface DirectOptions {
  readonly tenant?: string;
  readonly deadlineMs?: number | undefined;
}

const REDIS_SETTINGS = ["UPSTASH_REDIS_REST_URL", "UPSTASH_REDIS_REST_TOKEN"];

/** Creates the in-process service that the client calls instead of a deployed one. */
export function createDirectService(
  given: readonly Pattern<string>[],
): (env: unknown, options: DirectOptions) => Service {
  countMistakes();
  const endpoints = new Map(given.map(endpointsById));
  return (env, options) => {
    const principal = toPrincipal(toCaller(options));
    const scope = { endpoints, env: (env ?? {}) as WorkerEnv, principal };
    return {
      // Identifies the data set, so that the client can track which definitions it has already stored there.
      url: `kv://${Reflect.get(scope.env, "INSTANCE")}/${principal.tenant}`,
      key: undefined,
      // The client serializes these, which would call `toJSON` on a Secrets Store binding over RPC.
      database: REDIS_SETTINGS.map((name) => Reflect.get(scope.env, name)).filter(
        (value) => typeof value === "string",
      ),
      get env() {
        return sharedEnv(scope.env);
      },
      tenant: principal.tenant,
      deadlineMs: options.deadlineMs ?? DEADLINE_MS,
      failsFast: options.deadlineMs === undefined,
      keepAlive: outliveRequest,
      runtime: loadedRuntime,
      shareTimers: (findRequest) => sharedTimers(findRequest, clock, after),
      fetch,
      clock,
      random,
      // A retry would run in this same invocation, whose subrequests are used up.
      isFinal: isSubrequestProblem,
      retryTogether,
      perform: (request, deadlineMs, signal) => callEndpoint(scope, request, deadlineMs, signal),
      // Spans are never named after the route, because a caller of `kv.request` may have put a key into it.
      trace: (route, call) =>
        traced(findEndpoint(endpoints, route)?.spec.operation ?? "unmatched", call),
    };
  };
}

/**
 * Grants every scope in `main`, because code that has `env` has full access to the databases anyway. A client for another
 * tenant stays within that tenant, so it is no operator.
 */
export function toCaller(options: DirectOptions): Caller {
  return "tenant" in options && options.tenant !== MAIN_TENANT
    ? { tenant: options.tenant, scopes: TENANT_SCOPES }
    : { tenant: MAIN_TENANT, scopes: SCOPES };
}

function endpointsById(pattern: Pattern<string>): [id: string, () => Map<string, Endpoint>] {
  if (pattern?.endpoints === undefined) {
    throw reportMistake(
      new TypeError(
        "patternsOf takes the patterns themselves, without calling them: patternsOf(leaderboard)",
      ),
    );
  }
  const byRoute = once(() => {
    const endpoints = pattern.endpoints() as readonly Endpoint[];
    return new Map(
      endpoints.map((endpoint) => [`${endpoint.method} /${pattern.id}${endpoint.path}`, endpoint]),
    );
  });
  return [pattern.id, byRoute];
}
