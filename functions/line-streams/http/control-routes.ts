/**
 * @module
 * The routes that change when messages run: retry one now, deliver one now, and pause or resume a group.
 */
import * as z from "zod";
import { type EndpointSpec, endpoint } from "../../http/endpoint.ts";
import { idempotencyMismatch } from "../../http/problems/common-problems.ts";
import { json } from "../../http/reply.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { DELAYED_ID } from "../identifiers/message-id.ts";
import { setPaused } from "../pause.ts";
import { deliverNow, retryNow } from "../skip-wait.ts";
import { STORE_PROBLEMS } from "./endpoints.ts";
import { TIME_MS_MAX } from "./listing-schema.ts";
import { reject } from "./problems.ts";
import { createContext } from "./request-context.ts";
import { GroupParams, TopicParams, ValidMessageId } from "./schema.ts";

const TimeMs = z.int().min(0).max(TIME_MS_MAX);

const RetryNowBody = z.strictObject({
  id: ValidMessageId,
  deliveries: z.int().min(0),
  nextAttemptAt: TimeMs.nullable().optional().meta({
    description:
      "Without it, a message that waits behind another one in an ordered group is not retried",
  }),
});

const DeliverNowBody = z.strictObject({
  id: z.string().regex(DELAYED_ID, "must be the id of a delayed message"),
  deliverAt: TimeMs,
});

const AppliedResponse = z.strictObject({ applied: z.boolean() });
const PauseState = z.strictObject({ paused: z.boolean() });

const WAKEUP_PROBLEMS = {
  ...STORE_PROBLEMS,
  503: ["redis_unavailable", "durable_object_unavailable"],
} as const;

const RETRY_NOW = {
  operation: "line-streams.retry-now",
  summary:
    "End a failed message's backoff; pass its id, deliveries and nextAttemptAt from the in-flight list",
  scope: "write",
  mutates: true,
  params: GroupParams,
  body: RetryNowBody,
  example: { id: "1766188800000-0-0", deliveries: 1, nextAttemptAt: 1_766_192_400_000 },
  replies: {
    200: {
      description:
        "`applied` is false if the message is running, has run since, is already due, has not failed or has no deliveries left",
      schema: AppliedResponse,
    },
  },
  problems: { 404: ["no_such_group"], ...WAKEUP_PROBLEMS },
} as const satisfies EndpointSpec;

const DELIVER_NOW = {
  operation: "line-streams.deliver-now",
  summary: "End a message's delay; pass its id and deliverAt from its send or the delayed list",
  scope: "write",
  mutates: true,
  params: TopicParams,
  body: DeliverNowBody,
  example: { id: "delayed-1-0", deliverAt: 1_766_188_800_000 },
  replies: {
    200: {
      description: "`applied` is false if the message was canceled, or is no longer delayed",
      schema: AppliedResponse,
    },
  },
  problems: { 409: ["partition_full", "too_many_topics"], ...WAKEUP_PROBLEMS },
} as const satisfies EndpointSpec;

const SET_PAUSED = {
  operation: "line-streams.set-paused",
  summary: "Pause or resume a group; messages that were already delivered can still be settled",
  scope: "admin",
  mutates: true,
  params: GroupParams,
  headers: [IDEMPOTENCY_KEY],
  body: PauseState,
  example: { paused: false },
  replies: {
    200: {
      description: "The current state. A replay of an Idempotency-Key does not change it",
      schema: PauseState,
    },
  },
  problems: { 404: ["no_such_group"], 422: ["idempotency_mismatch"], ...WAKEUP_PROBLEMS },
} as const satisfies EndpointSpec;

export const controlRoutes = [
  endpoint("POST /topics/{topic}/groups/{group}/retry-now", RETRY_NOW, async (call) => {
    const result = await retryNow(createContext(call), call.params, call.body);
    return result.kind === "done" ? json({ applied: result.isApplied }, 200) : reject(result.kind);
  }),
  endpoint("POST /topics/{topic}/deliver-now", DELIVER_NOW, async (call) => {
    const result = await deliverNow(createContext(call), call.params.topic, call.body);
    return result.kind === "done" ? json({ applied: result.isApplied }, 200) : reject(result.kind);
  }),
  endpoint("PUT /topics/{topic}/groups/{group}/paused", SET_PAUSED, async (call) => {
    const action = call.body.paused ? "pause" : "resume";
    const idempotencyKey = call.header(IDEMPOTENCY_KEY.name);
    const result = await setPaused(createContext(call), call.params, action, idempotencyKey);
    if (result.kind === "idempotency_mismatch") return idempotencyMismatch();
    if (result.kind !== "state") return reject(result.kind);
    return json({ paused: result.isPaused }, 200);
  }),
];
