import * as z from "zod";
import { ListQuery } from "../../http/key-value/mget-and-list-schema.ts";
import { Key } from "../../http/key-value/schema.ts";
import { Name } from "../../http/request/names.ts";

export const ReadQuery = z.strictObject({
  read: z.enum(["primary", "replica", "any"]).default("primary").meta({
    description:
      "`primary` returns the latest write. `replica` may return an older value, and falls back to the primary if the replica is behind the session. `any` treats the primary like one of the replicas.",
  }),
});

export const KeysQuery = z.strictObject({ ...ListQuery.shape, ...ReadQuery.shape });

const StoreState = z.object({
  state: z.enum(["up", "down"]).meta({
    description:
      "`down`: the database fails or has lost data, a primary rejects writes, or a replica has stopped copying",
  }),
  detail: z.string().optional().meta({ description: "Why the database is down" }),
  lagMs: z.int().nullable().meta({
    description:
      "Replication lag: the database has every write older than this. Null if it is unknown because a database is not responding or has lost data",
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
  unused: z.array(Name).meta({ description: "The shards in REDIS_SHARDS that can be added" }),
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
  id: z.string(),
  phase: z
    .enum([
      "dual",
      "copying",
      "verifying",
      "switching",
      "cleaning",
      "done",
      "rolling_back",
      "rolled_back",
    ])
    .meta({
      description:
        "`dual`: the new owners delete old copies of the slots and prepare to receive records. `copying`: records are copied while clients write. `verifying`: both copies are compared. `switching`: slots change owner, 16 at a time. Up to here the migration can be rolled back; later, start one in the other direction. `cleaning`: the old copies are deleted. `rolling_back`, `rolled_back`: the slots are moving back, or all of them are back",
    }),
  movedSlots: z.int(),
  totalSlots: z.int(),
  copiedKeys: z.int(),
  longestPauseMs: z
    .int()
    .meta({ description: "The longest time for which a slot rejected writes" }),
  trouble: z.string().nullable().meta({
    description:
      "Why the migration is stalled, has given up, or has left copies behind in a rollback. A stalled one retries at least once a minute. Null when nothing is wrong",
  }),
});

export const FailoverBody = z.strictObject({
  acceptLoss: z.boolean().default(false).meta({
    description:
      "Promotes the replica even if it may lack acknowledged writes. Without it, such a promotion fails with `may_lose_writes`, which says how much is at stake",
  }),
});
export const FailoverReply = z.object({
  promoted: z.string().meta({ description: "Id of the replica that became the primary" }),
  lostAtMost: z.object({
    writes: z.int().nullable().meta({
      description:
        "How many acknowledged writes may be lost. Null if they cannot be counted because the old primary has failed",
    }),
    sinceMs: z.int().meta({
      description: "Only writes that were acknowledged in the last `sinceMs` ms may be lost",
    }),
    slots: z.int().meta({
      description:
        "Slots that had just moved to this shard and are lost entirely: requests for their keys fail with `data_lost`",
    }),
  }),
});

export const BootstrapBody = z.strictObject({
  discard: z
    .literal(true, "must be true, to confirm that you accept the data loss")
    .meta({ description: "Confirms that you accept the loss of the shards' data" }),
});
export const BootstrapReply = z.object({
  emptySlots: z.int().meta({
    description:
      "How many of the 1,024 slots lost their keys, which now read as missing. It includes the slots of an earlier call that failed halfway",
  }),
});
