import * as z from "zod";
import { endpoint } from "../endpoint.ts";
import { json } from "../reply.ts";
import { recentReadiness } from "./recent.ts";

const LIVE = {
  operation: "service.live",
  summary: "Is the Worker running?",
  scope: null,
  mutates: false,
  replies: { 200: { description: "It is", schema: z.object({ status: z.literal("live") }) } },
} as const;

const ReadinessSchema = z.object({
  status: z.enum(["ready", "not_ready"]),
  checkedAt: z.int(),
  durability: z.enum(["replicated", "single-database"]),
  notPromised: z.array(z.string()).meta({
    description: "What the patterns promise and this deployment does not keep, in plain words",
  }),
  configuration: z
    .array(z.string())
    .meta({ description: "Bindings that are missing or malformed, in plain words" }),
  dependencies: z.array(
    z.object({
      name: z.string(),
      state: z.enum(["up", "down", "not_configured"]),
      latencyMs: z.number().nullable(),
      detail: z.string().optional(),
    }),
  ),
});

const RETRY_AFTER_MS = 1_000;

const READY = {
  operation: "service.ready",
  summary: "Do all dependencies answer? At most one second old",
  scope: null,
  mutates: false,
  replies: {
    200: { description: "All dependencies answer", schema: ReadinessSchema },
    503: {
      description: "At least one dependency does not answer. The body says which",
      schema: ReadinessSchema.extend({ retryAfterMs: z.int() }),
      headers: { "Retry-After": "Whole seconds, at least 1" },
    },
  },
} as const;

export const healthRoutes = [
  endpoint("GET /live", LIVE, () => json({ status: "live" }, 200)),
  endpoint("GET /ready", READY, async (call) => {
    const readiness = await recentReadiness(call.deps);
    if (readiness.status === "ready") return json(readiness, 200);
    const headers = { "Retry-After": String(RETRY_AFTER_MS / 1_000) };
    return {
      ...json({ ...readiness, retryAfterMs: RETRY_AFTER_MS }, 503, headers),
      code: "not_ready",
    };
  }),
];
