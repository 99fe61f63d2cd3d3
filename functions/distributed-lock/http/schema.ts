/**
 * @module
 * Schemas of the endpoints that acquire, extend and end leases. The read-only endpoints are in `status-schema.ts`.
 */
import * as z from "zod";
import {
  HOLDERS_MAX,
  LOCKS_PER_LEASE_MAX,
  QUEUE_POSITION_TTL_MS,
  TTL_MS_MAX,
} from "../../../shared/protocols/distributed-lock/limits.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { ForeignId, Name } from "../../http/request/names.ts";

const TTL_MS_MIN = 100;
const WAIT_MS_MAX = 30_000;
const HOLD_MS_MAX = 86_400_000;
const HOLD_MS_DEFAULT = 3_600_000;
const LEASE_CHARACTERS_MAX = 256;

export const LockParams = z.strictObject({ space: Name, name: Name });
export const SpaceParams = z.strictObject({ space: Name });

export const OBJECT_PROBLEMS = { 503: ["durable_object_unavailable"], 504: ["deadline"] } as const;
export const NODES_PROBLEMS = {
  503: ["durable_object_unavailable", "too_few_nodes"],
  504: ["deadline"],
} as const;

const Ttl = z.int().min(TTL_MS_MIN).max(TTL_MS_MAX);
const Lease = z.string().min(1).max(LEASE_CHARACTERS_MAX).meta({
  description: "The `lease` that acquire returned. It is also the value of the key in Redis",
});
const Fence = z.int().meta({
  description: "Fencing token: higher than that of every earlier lease of each of its locks",
});
const ExpiresIn = z.int().meta({
  description:
    "Milliseconds until the lease expires, counted from when the service sent the response",
});
const HoldDeadlineIn = z.int().meta({
  description:
    "Milliseconds until maxHoldMs is reached. No heartbeat extends the lease beyond that",
});

export const redisKeyFields = {
  redisKey: z.string().meta({
    description:
      "The key under which other Redlock clients find this lock, if the deployment has Redis",
  }),
};

const optionFields = {
  owner: ForeignId.meta({
    description: "Who acquires the lock. Use a unique name for each task: locks are not reentrant",
  }),
  ttlMs: Ttl,
  waitMs: z.int().min(0).max(WAIT_MS_MAX).default(0).meta({
    description:
      "How long to wait in the queue if another owner holds the lock. To wait longer, resend the request at once with the same `requestId`: a lock that becomes free in the first 250 ms is usually reserved for it. If you disconnect while waiting, you leave the queue, or a lease that was just granted ends at once",
  }),
  maxHoldMs: z.int().min(TTL_MS_MIN).max(HOLD_MS_MAX).default(HOLD_MS_DEFAULT).meta({
    description:
      "The longest total time that the lock can be held. The lease then ends, even if a hung process still sends heartbeats",
  }),
  holders: z.int().min(1).max(HOLDERS_MAX).optional().meta({
    description:
      "How many owners may hold the lock at once, this one included. Default: 1. If holders pass different numbers, the lowest applies. Above 1, do not send the fence with writes: a store would reject a holder who writes after a later one",
  }),
  requestId: Name.optional().meta({
    description: `Makes the request safe to retry: a retry gets the same lease while it is held, and \`request_finished\` for 5 minutes after that. A request whose wait timed out keeps its place in the queue if it is retried within ${QUEUE_POSITION_TTL_MS / 1_000} s`,
  }),
};

const WaitedMs = z.int().meta({
  description:
    "How long the service took to respond. The lease is valid for at least waitedMs + expiresInMs after you sent the request, however late the response arrives",
});

/** @param keyFields the fields that list the acquired locks' Redis keys, for other Redlock clients */
function grantSchema<KeyFields extends z.ZodRawShape>(keyFields: KeyFields) {
  return z.object({
    lease: z.string(),
    fence: Fence,
    expiresInMs: ExpiresIn,
    waitedMs: WaitedMs,
    heartbeatMs: z.int().meta({
      description: "How long to wait between two heartbeats, in milliseconds",
    }),
    holdDeadlineInMs: HoldDeadlineIn,
    ...keyFields,
    replayed: z.boolean().meta({
      description: "`true` when an earlier request with this requestId got the lease",
    }),
  });
}

const ACQUIRE_PROBLEMS = {
  409: ["deadlock", "request_finished", "too_many_locks"],
  423: ["held"],
  429: ["too_many_waiters", "too_many_finished_requests"],
  ...NODES_PROBLEMS,
} as const;

export const ACQUIRE = {
  operation: "distributed-lock.acquire",
  isMain: true,
  servesLate: true,
  summary: "Acquire a lock, optionally waiting for it",
  scope: "write",
  mutates: true,
  params: LockParams,
  body: z.strictObject(optionFields),
  example: { owner: "docs-example", ttlMs: 60_000 },
  replies: { 200: { description: "The lock is yours", schema: grantSchema(redisKeyFields) } },
  problems: ACQUIRE_PROBLEMS,
} as const satisfies EndpointSpec;

export const ACQUIRE_ALL = {
  operation: "distributed-lock.acquire-all",
  servesLate: true,
  summary: "Acquire several locks together, all or none of them",
  scope: "write",
  mutates: true,
  params: SpaceParams,
  body: z
    .strictObject({
      locks: z.array(Name).min(1).max(LOCKS_PER_LEASE_MAX).meta({
        description:
          "Their order does not matter. While the request waits, locks that are reserved for it appear held by its `owner`. They are given up when the wait ends, or if they would cause a deadlock",
      }),
      ...optionFields,
    })
    .refine(({ locks, holders = 1 }) => holders === 1 || new Set(locks).size === 1, {
      path: ["holders"],
      error:
        "must be 1 with several locks. Acquire a lock that has several holders in a separate call",
    }),
  example: { locks: ["docs-example", "docs-example-2"], owner: "docs-example", ttlMs: 60_000 },
  replies: {
    200: {
      description:
        "All locks are yours, with one lease and one fencing token. A heartbeat or release of any one of them applies to all",
      schema: grantSchema({
        redisKeys: z
          .array(z.string())
          .meta({ description: "The key of each lock, in your order, for other Redlock clients" }),
      }),
    },
  },
  problems: ACQUIRE_PROBLEMS,
} as const satisfies EndpointSpec;

export const HEARTBEAT = {
  operation: "distributed-lock.heartbeat",
  isMain: true,
  summary: "Extend a lease (heartbeat)",
  scope: "write",
  mutates: true,
  params: LockParams,
  body: z.strictObject({
    lease: Lease,
    ttlMs: Ttl.optional().meta({
      description: "Default: the previous ttlMs. A heartbeat never shortens a lease",
    }),
  }),
  example: { lease: "{last.lease}" },
  replies: {
    200: {
      description: "The lease is still held, with all its locks",
      schema: z.object({
        expiresInMs: ExpiresIn,
        waitedMs: WaitedMs,
        holdDeadlineInMs: HoldDeadlineIn,
      }),
    },
  },
  problems: { 409: ["not_held", "hold_limit"], ...NODES_PROBLEMS },
} as const satisfies EndpointSpec;

export const RELEASE = {
  operation: "distributed-lock.release",
  isMain: true,
  summary: "Release a lock",
  scope: "write",
  mutates: true,
  params: LockParams,
  body: z.strictObject({ lease: Lease }),
  example: { lease: "{last.lease}" },
  replies: {
    200: {
      description:
        "The lock is free for the next request, and so are all others of the lease. A retry gets 409 `not_held`",
      schema: z.object({ released: z.literal(true) }),
    },
  },
  problems: {
    409: ["not_held"],
    503: ["durable_object_unavailable", "ambiguous"],
    504: ["deadline"],
  },
} as const satisfies EndpointSpec;

export const FORCE = {
  operation: "distributed-lock.force",
  summary: "Force-release a lock",
  scope: "admin",
  mutates: true,
  params: LockParams,
  replies: {
    204: {
      description:
        "The lease has ended, even if another Redlock client held it. The owner finds out at its next heartbeat",
    },
  },
  problems: NODES_PROBLEMS,
} as const satisfies EndpointSpec;

export const CHECK = {
  operation: "distributed-lock.check",
  summary: "Check a fencing token for a resource that cannot do so itself",
  scope: "write",
  mutates: true,
  params: z.strictObject({ space: Name, resource: Name }),
  body: z.strictObject({ fence: z.int().min(0) }),
  example: { fence: 1 },
  replies: {
    200: {
      description:
        "The resource has seen no higher fencing token. Lower ones are rejected from now on. A space remembers 100,000 resources, and then forgets those that no current holder can have used",
      schema: z.object({ accepted: z.literal(true), highest: z.int() }),
    },
  },
  problems: { 409: ["stale_fence", "too_many_resources"], ...OBJECT_PROBLEMS },
} as const satisfies EndpointSpec;
