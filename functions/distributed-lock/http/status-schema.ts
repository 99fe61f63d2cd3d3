/**
 * @module
 * Schemas of the endpoints that show who holds locks and who is waiting.
 */
import * as z from "zod";
import { NAME } from "../../../shared/kernel/name-rule.ts";
import {
  FORCE_RELEASED_LEASES_MAX,
  LISTED_WAITERS_MAX,
} from "../../../shared/protocols/distributed-lock/limits.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { LogPageQuery, NextNames, namesPageQuery } from "../../http/request/names.ts";
import {
  LockParams,
  NODES_PROBLEMS,
  OBJECT_PROBLEMS,
  redisKeyFields,
  SpaceParams,
} from "./schema.ts";

export const STATE = {
  operation: "distributed-lock.state",
  isMain: true,
  summary: "Show who holds a lock and who waits for it",
  scope: "read",
  mutates: false,
  params: LockParams,
  replies: {
    200: {
      description:
        "The lock. `holder` is missing when nobody or another Redlock client holds it. With several holders, it is the one whose lease ends last",
      schema: z.object({
        state: z.enum(["free", "held", "delayed"]).meta({
          description: "`delayed`: the last lease expired, and the lock is briefly unavailable",
        }),
        holder: z.string().optional(),
        fence: z
          .int()
          .meta({ description: "Fencing token of the last lease; 0 when there was none recently" }),
        expiresInMs: z.int().optional(),
        waiting: z.int().meta({ description: "How many requests wait for the lock" }),
        waiters: z
          .array(z.object({ owner: z.string(), waitedMs: z.int() }))
          .meta({ description: `The first ${LISTED_WAITERS_MAX} in the queue, in order` }),
        ...redisKeyFields,
        redisNodes: z
          .array(z.string())
          .meta({ description: "The Redis nodes that vote on this lock; none without Redis" }),
      }),
    },
  },
  problems: NODES_PROBLEMS,
} as const satisfies EndpointSpec;

export const LIST = {
  operation: "distributed-lock.list",
  summary: "List the held locks of a space, by name",
  scope: "read",
  mutates: false,
  params: SpaceParams,
  query: namesPageQuery((cursor) => NAME.test(cursor.replace(/!\d+$/, ""))),
  replies: {
    200: {
      description:
        "One page. `cursor` is null on the last one. A lock is listed once for each holder. Locks that other Redlock clients hold are not listed",
      schema: z.object({
        locks: z.array(
          z.object({
            lock: z.string(),
            holder: z.string().meta({ description: "The owner" }),
            fence: z.int().meta({ description: "Fencing token of the lease" }),
            expiresInMs: z.int(),
            waiting: z.int().meta({ description: "How many requests wait for the lock" }),
          }),
        ),
        cursor: z.string().nullable(),
      }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

export const SPACES = {
  operation: "distributed-lock.list-spaces",
  summary: "List the spaces in which a lock was ever requested, by name",
  scope: "read",
  mutates: false,
  query: namesPageQuery((cursor) => NAME.test(cursor)),
  replies: {
    200: {
      description:
        "One page. A space appears shortly after its first acquire. One that predates this list appears after its next acquire",
      schema: z.object({ spaces: z.array(SpaceParams), cursor: NextNames }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

export const GRAPH = {
  operation: "distributed-lock.graph",
  summary: "Show which owner waits for which",
  scope: "read",
  mutates: false,
  params: SpaceParams,
  replies: {
    200: {
      description: "`cycles` is always empty: a request that would cause a deadlock is rejected",
      schema: z.object({
        edges: z
          .array(z.object({ owner: z.string(), waitsFor: z.string(), lock: z.string() }))
          .meta({ description: `At most ${LISTED_WAITERS_MAX}` }),
        cycles: z.array(z.never()),
      }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

export const FORCED = {
  operation: "distributed-lock.forced",
  summary: `List the last ${FORCE_RELEASED_LEASES_MAX} leases that were force-released, oldest first`,
  scope: "read",
  mutates: false,
  params: SpaceParams,
  query: LogPageQuery,
  replies: {
    200: {
      description: "One page. Pass `next` as `after` to get the following page",
      schema: z.object({
        forced: z.array(
          z.object({
            seq: z.int(),
            at: z.int().meta({ description: "Unix time in milliseconds" }),
            lock: z.string(),
            holder: z
              .string()
              .optional()
              .meta({ description: "The owner. Missing for another Redlock client" }),
            fence: z
              .int()
              .meta({ description: "Fencing token of the lease; 0 for another Redlock client" }),
            byKey: z.string().meta({ description: "Name of the API key that ended the lease" }),
          }),
        ),
        next: z.int(),
      }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;
