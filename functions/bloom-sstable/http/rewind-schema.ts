/** @module Declares the endpoints that only `rewind` needs. They take an operator, because a rewind revives erased data. */
import * as z from "zod";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { OBJECT_PROBLEMS, StoreParams } from "./schema.ts";

const PlanParams = StoreParams.extend({
  plan: z
    .string()
    .regex(/^[\w.-]{1,64}$/, "must be the `plan` of an earlier response")
    .meta({ examples: ["{last.plan}"] }),
});

const LastVersion = z.string().nullable().meta({
  description: "The version of the store's last write: 0 without one, null if the store is damaged",
});

export const PLAN_REWIND = {
  operation: "bloom-sstable.plan-rewind",
  summary: "Prepare to return a store to an earlier state, on Cloudflare. Changes no key",
  scope: "operator",
  mutates: true,
  params: StoreParams,
  body: z.strictObject({
    to: z.union([z.int().positive(), z.string().max(512), z.null()]).meta({
      description:
        "A time in Unix milliseconds, which is approximate, the `undo` of an earlier plan, or null for the present",
    }),
    dryRun: z.boolean().default(false).meta({ description: "Saves no plan" }),
  }),
  example: { to: null, dryRun: true },
  replies: {
    200: {
      description: "Save `undo`, and export the store, before you apply the plan",
      schema: z.object({
        plan: z.string().nullable().meta({ description: "Null after a dry run" }),
        undo: z.string().meta({ description: "The bookmark of the present state" }),
        version: LastVersion,
        rewoundAt: z
          .int()
          .nullable()
          .meta({ description: "When the store was last rewound, in Unix milliseconds" }),
        erasedAt: z.int().nullable().meta({
          description:
            "When the store was last erased, in Unix milliseconds: 0 if never, null if the list of erased stores is damaged",
        }),
      }),
    },
  },
  problems: {
    409: ["cannot_rewind", "no_history", "store_too_young", "store_destroyed"],
    ...OBJECT_PROBLEMS,
  },
} as const satisfies EndpointSpec;

export const GET_REWIND = {
  operation: "bloom-sstable.get-rewind",
  summary: "Find out what has become of a plan",
  scope: "operator",
  mutates: false,
  params: PlanParams,
  replies: {
    200: {
      description: "The plan's state",
      schema: z.object({
        state: z.enum(["pending", "rejected", "rewound", "unknown"]).meta({
          description:
            "`rewound` means that the store no longer has the plan, which another rewind or an earlier `destroy` can also cause",
        }),
      }),
    },
  },
  problems: OBJECT_PROBLEMS,
} as const satisfies EndpointSpec;

export const APPLY_REWIND = {
  operation: "bloom-sstable.apply-rewind",
  summary: "Rewind a store, unless it has changed since the plan. Safe to retry",
  scope: "operator",
  mutates: true,
  params: PlanParams,
  replies: {
    200: { description: "The store is rewound", schema: z.object({ version: LastVersion }) },
  },
  problems: {
    409: ["cannot_rewind", "no_history"],
    412: ["precondition_failed"],
    ...OBJECT_PROBLEMS,
  },
} as const satisfies EndpointSpec;
