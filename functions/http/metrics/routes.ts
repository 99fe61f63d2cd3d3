import * as z from "zod";
import { endpoint } from "../endpoint.ts";
import { typed } from "../reply.ts";
import { PROMETHEUS_TYPE, prometheusText } from "./prometheus.ts";
import { metricsTotals } from "./read.ts";

const METRICS = {
  operation: "service.metrics",
  summary: "Counts and latencies of the whole deployment as Prometheus text. A few seconds old",
  scope: "operator:read",
  mutates: false,
  replies: {
    200: { description: "The metrics", contentType: "text/plain", schema: z.string() },
  },
  problems: { 503: ["durable_object_unavailable"], 504: ["deadline"] },
} as const;

export const metricsRoutes = [
  endpoint("GET /metrics", METRICS, async (call) => {
    const { deps } = call;
    const totals = await metricsTotals(deps.isolate, deps);
    return typed(prometheusText(totals), PROMETHEUS_TYPE);
  }),
];
