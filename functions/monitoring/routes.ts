import * as z from "zod";
import type { Gauge } from "../../shared/protocols/metrics/health-signals.ts";
import { type Endpoint, endpoint } from "../http/endpoint.ts";
import { healthText, PROMETHEUS_TYPE, prometheusText } from "../http/metrics/prometheus.ts";
import { contentReply, json } from "../http/reply.ts";
import type { Deps } from "../runtime/deps.ts";
import { evaluateAlerts, isSuspect, needsProbe } from "./alerts.ts";
import { queryHub, runDueProbes } from "./health-check.ts";
import { inspectRedis } from "./inspect-redis.ts";
import { probeStores } from "./probe.ts";
import { type ReadinessOptions, recentReadiness } from "./readiness.ts";

const LIVE = {
  operation: "service.live",
  summary: "Check that the Worker is running (liveness)",
  scope: null,
  mutates: false,
  replies: {
    200: { description: "The Worker is running", schema: z.object({ status: z.literal("live") }) },
  },
} as const;

const AlertSchema = z.object({
  cause: z.string(),
  detail: z.string(),
  missingSetting: z.string().optional().meta({
    description: "With `wrong_secret`: a setting that is not set although its counterpart is",
  }),
});

const ReadinessSchema = z.object({
  status: z.enum(["ready", "not_ready"]),
  checkedAt: z.int(),
  alarms: z.array(AlertSchema).meta({
    description: "Active alerts, which need an operator. docs/on-call.md explains each cause",
  }),
  durability: z.enum(["replicated", "single-database"]),
  notPromised: z.array(z.string()).meta({
    description:
      "Guarantees of the patterns that this deployment does not provide, as readable text",
  }),
  configuration: z
    .array(z.string())
    .meta({ description: "Missing or malformed bindings, as readable text" }),
  dependencies: z.array(
    z.object({
      name: z.string(),
      state: z.enum(["up", "down", "not_configured"]),
      latencyMs: z.number().nullable().meta({
        description:
          "Null if it was not measured. Postgres is probed only in the 5 minutes after it has failed a request, and otherwise shown as `up`",
      }),
      detail: z.string().optional(),
      missingSetting: z
        .string()
        .optional()
        .meta({ description: "With `not_configured`: the setting that is not set" }),
    }),
  ),
  version: z.string().meta({ description: "The version of edge-kv-patterns that is running" }),
});

const RETRY_AFTER_MS = 1_000;

const READY = {
  operation: "service.ready",
  summary:
    "Check that no alert is active and all dependencies respond (readiness). Cached for up to one second",
  scope: null,
  mutates: false,
  replies: {
    200: {
      description: "No alert is active, and all dependencies respond",
      schema: ReadinessSchema,
    },
    503: {
      description:
        "An alert is active, or a dependency is not responding. The body has the details",
      schema: ReadinessSchema.extend({ retryAfterMs: z.int() }),
      headers: { "Retry-After": "Whole seconds, at least 1" },
    },
  },
} as const;

const METRICS = {
  operation: "service.metrics",
  summary:
    "Get the alerts, counters and latencies of the whole deployment in Prometheus text format. Lags by a few seconds",
  scope: "operator:read",
  mutates: false,
  replies: {
    200: {
      description:
        "The metrics. Store gauges refresh at most every 5 minutes, 10 topics and 10 stores at a time, and are kept for about 200. Up to 4,000 consumer groups are watched, and 2,000 of one tenant; one that stops with a backlog but no later send is reported one check later. Operations beyond 400, and counters beyond 150 for one operation, count as `other`. `edge_kv_failures_total` starts at 0 for each pattern, so `increase` sees the first failure. A missing secret or Durable Object raises no alert if only callers without a key need it",
      contentType: "text/plain",
      schema: z.string(),
    },
  },
  problems: { 503: ["durable_object_unavailable"], 504: ["deadline"] },
} as const;

export function monitoringRoutes(options: ReadinessOptions): Endpoint[] {
  return [
    endpoint("GET /health/live", LIVE, () => json({ status: "live" }, 200)),
    endpoint("GET /health/ready", READY, async (call) => {
      const readiness = await recentReadiness(call.deps, options);
      if (readiness.status === "ready") return json(readiness, 200);
      const headers = { "Retry-After": String(RETRY_AFTER_MS / 1_000) };
      return {
        ...json({ ...readiness, retryAfterMs: RETRY_AFTER_MS }, 503, headers),
        code: "not_ready",
      };
    }),
    endpoint("GET /metrics", METRICS, async ({ deps }) =>
      contentReply(await metricsText(deps), PROMETHEUS_TYPE),
    ),
  ];
}

/** Renders `/metrics`. Pings a store only if it has failed a request. */
async function metricsText(deps: Deps): Promise<string> {
  const check = await queryHub(deps, deps, true);
  const { totals, gauges, failing } = check;
  const [findings, { states }] = await Promise.all([
    runDueProbes(deps, check),
    probeStores(deps, (name) =>
      failing.some((failure) => needsProbe(failure) && isSuspect(name, failure, deps.config)),
    ).then((probed) => inspectRedis(deps, probed)),
  ]);
  const alerts = evaluateAlerts(deps.config, findings, states).map(
    ({ cause, labels }): Gauge => ["alarm", { cause, ...labels }, 1],
  );
  const alertGauges: Gauge[] = alerts.length === 0 ? [["alarm", {}, 0]] : alerts;
  return healthText(totals, [...alertGauges, ...gauges]) + prometheusText(totals);
}
