import type { Hono } from "hono";
import { MAIN_TENANT } from "../../shared/config/scopes-and-tenants.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { getExecutionContext, type Invocation } from "../http/hono/execution-context.ts";
import { type MiddlewareOutcome, monitoringHook } from "../http/hono/monitoring-hook.ts";
import { toHono } from "../http/hono-routes.ts";
import { countMistakes } from "../http/metrics/count-mistakes.ts";
import { createMountableApp } from "../http/mountable-routes.ts";
import { recordMetrics } from "../http/perform.ts";
import { toProblem } from "../http/problems/common-problems.ts";
import { DEADLINE_MS_DEFAULT } from "../http/request/headers.ts";
import type { MountOptions } from "../http/request/principal.ts";
import { depsFor } from "../runtime/deps.ts";
import { NotConfigured } from "../runtime/not-configured.ts";
import { monitoringRoutes } from "./routes.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * Adds `/health/live`, `/health/ready` and `/metrics` to your own Worker, and alerts on errors from the patterns and
 * middleware that it uses. It needs the Durable Object `MetricsHub`, bound as `METRICS_HUB`. Other paths are
 * unaffected.
 *
 * Gauges are refreshed at most every 5 minutes and only for what was used, at 1 Redis command per database and about 20
 * per topic. Postgres is probed only in the 5 minutes after it fails a request.
 *
 * The alert fires:
 *
 * - At once, if a secret other than `SESSION_COOKIE_DOMAIN` is malformed.
 * - On the first failure with the cause `corrupt`, `data_lost`, `internal`, `not_configured`, `other_members`,
 *   `postgres_empty` or `usage_error`, a storage limit, a database's refusal, or a paused group's `backlog_full`.
 * - After 30 seconds, if at least 1% of an operation's requests get another 5xx. A rarely used operation must fail
 *   three times, 15 seconds to 5 minutes apart.
 * - After 30 seconds, if a call fails and the health check finds Redis, Postgres or two nodes unreachable.
 * - Once half of an operation's calls keep missing your Worker's own timeout of under 500 ms, except `kv.cached` and
 *   limits that fail open. Such timeouts count neither toward the 1% nor in `edge_kv_failures_total`.
 * - Within a minute of use, if the main Redis was emptied.
 * - Within seconds, if a group with `alertOnDeadLetters` has dead letters.
 *
 * Slow uploads and a database that is waking up do not fire it. Besides the cases in `docs/on-call.md`, it misses:
 *
 * - A missing secret that only the console or anonymous callers need.
 * - A hanging Durable Object or R2 bucket, if all its calls come over HTTP with timeouts of under 500 ms.
 * - Single items that fail in `POST /cache-aside/mget`.
 * - Groups that were never polled, or only by browsers with a subscription ticket.
 * - New groups beyond 4,000 in total or 2,000 in their tenant, and some groups for a while if many need examining at
 *   once. `notPromised` in `/health/ready` reports both.
 * - A consumer that dies holding the last messages, until another is sent.
 * - A store's unsent messages and timers, once a deploy has removed `consumers()`.
 * - A missing Postgres table that a new isolate recreates first.
 *
 * @example
 * app.route("/", monitoring());
 */
export function monitoring(options?: MountOptions): Hono {
  monitoringHook.tell = recordOutcome;
  countMistakes();
  const routes = monitoringRoutes({ isService: false });
  const paths = routes.map(({ path }) => path);
  return createMountableApp(toHono(routes), options, { paths, defaultTenant: MAIN_TENANT });
}

/**
 * Records a middleware call. Successes are recorded too, because the alert is based on the failure rate. Errors that
 * come from neither a store nor a secret belong to the app, and do not count as failures.
 */
function recordOutcome(
  c: Invocation,
  { operation, tenant, trips = 0, durationMs = 0, error, isExempt }: MiddlewareOutcome,
): void {
  if (c.env?.METRICS_HUB === undefined) return;
  const waitUntil = (work: Promise<unknown>) => getExecutionContext(c).waitUntil(work);
  const deps = depsFor(c.env, { deadlineMs: DEADLINE_MS_DEFAULT, waitUntil });
  const hasFailed = error instanceof UpstreamError || error instanceof NotConfigured;
  const { status, code } = hasFailed ? toProblem(error, deps) : { status: 200, code: null };
  deps.tenant = tenant;
  deps.traffic.add({ trips, requests: trips });
  recordMetrics(deps, operation, { status, code, error }, durationMs, !isExempt);
}
