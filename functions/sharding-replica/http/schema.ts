/**
 * @module
 * The request and reply bodies of the pattern.
 */
import * as z from "zod";
import { TtlMs } from "../../http/key-value/expiry.ts";
import { ListQuery } from "../../http/key-value/mget-and-list-schema.ts";
import { ContentType, Key, ValueBase64, Version } from "../../http/key-value/schema.ts";
import { implicitConstraint } from "../../http/openapi/implicit-constraint.ts";
import { Name } from "../../http/request/names.ts";

const BATCH_MAX = 100;

export const ReadQuery = z.strictObject({
  read: z.enum(["primary", "replica", "any"]).default("replica").meta({
    description:
      "`replica` reads from a replica, or from the primary when the replica lacks something that the session has seen. `primary` always reads from the primary. `any` treats the primary like one of the replicas.",
  }),
});

export const KeysQuery = z.strictObject({ ...ListQuery.shape, ...ReadQuery.shape });

export const MsetBody = z.strictObject({
  items: z
    .array(
      z.strictObject({
        key: Key,
        valueBase64: ValueBase64,
        contentType: ContentType,
        ttlMs: TtlMs,
      }),
    )
    .min(1)
    .max(BATCH_MAX)
    .refine(
      (items) => new Set(items.map(({ key }) => key)).size === items.length,
      "must not contain a key twice",
    )
    .meta(implicitConstraint({ uniqueItems: true })),
});

export const MsetReply = z.object({
  items: z.array(
    z.object({
      key: z.string(),
      status: z.union([z.literal(200), z.literal(201), z.literal(422), z.literal(503)]),
      version: Version.optional(),
      outcome: z.enum(["not_applied", "unknown"]).optional(),
    }),
  ),
});

const StoreState = z.object({
  state: z.enum(["up", "down"]),
  lagMs: z.int().nullable().meta({
    description:
      "The store has every write that is older than this. Null when a store does not answer, so that nobody can tell",
  }),
});

export const ShardsReply = z.object({
  epoch: z.int(),
  slots: z.int(),
  shards: z.array(
    z.object({
      id: Name,
      state: z.enum(["active", "joining", "leaving", "out"]),
      slots: z.int(),
      primary: StoreState,
      replicas: z.array(StoreState.extend({ id: z.string() })),
    }),
  ),
});

export const LocateQuery = z.strictObject({ key: Key });

export const LocateReply = z.object({
  slot: z.int(),
  shard: Name,
  migratingTo: Name.optional(),
});

export const ShardBody = z.strictObject({ id: Name });
export const ShardParams = z.strictObject({ id: Name });
export const MigrationParams = z.strictObject({
  migration: Name.meta({
    description: "Id of the migration, or `latest`",
    examples: ["{last.migration}"],
  }),
});

export const StartedReply = z.object({ migration: z.string() });

export const MigrationReply = z.object({
  phase: z.enum([
    "dual",
    "copying",
    "verifying",
    "switching",
    "cleaning",
    "done",
    "rolling_back",
    "rolled_back",
  ]),
  movedSlots: z.int(),
  totalSlots: z.int(),
  copiedKeys: z.int(),
  longestPauseMs: z.int().meta({ description: "The longest time that a slot took no writes" }),
  trouble: z.string().nullable().meta({
    description:
      "Why the migration does not continue; it tries again every second. Null when nothing is wrong",
  }),
});

export const FailoverReply = z.object({
  promoted: z.string().meta({ description: "Id of the replica that became the primary" }),
  lostAtMost: z.object({
    writes: z.int().nullable().meta({
      description:
        "How many acknowledged writes may be lost. Null when the old primary does not answer: then nobody can count them",
    }),
    sinceMs: z.int().meta({
      description: "Only writes that were acknowledged in the last `sinceMs` ms may be lost",
    }),
    slots: z.int().meta({
      description:
        "Slots that had just moved to this shard and are lost as a whole: their keys answer `data_lost`",
    }),
  }),
});

export const BootstrapBody = z.strictObject({
  discard: z
    .literal(true, "must be true: it confirms that the lost data is given up")
    .meta({ description: "Confirms that the data which the shards have lost is given up" }),
});
export const BootstrapReply = z.object({
  emptySlots: z.int().meta({ description: "How many slots are served as empty" }),
});
