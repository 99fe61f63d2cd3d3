import { problemsOf, type Refusal } from "../../http/problems/problem.ts";
import { DataLost } from "../directory-calls.ts";

/** The problems that only this pattern answers. */
export const refuse = problemsOf({
  bad_session: {
    status: 400,
    title: "Invalid session",
    detail:
      "Send the Kv-Session header exactly as the latest reply returned it, or leave it out to start a new session.",
    errors: [{ at: "header.Kv-Session", message: "must be sent exactly as it was received" }],
  },
  no_such_migration: {
    status: 404,
    title: "No such migration",
    detail: "The last 100 migrations are kept. The id `latest` stands for the newest one.",
    outcome: "not_applied",
  },
  already_member: {
    status: 409,
    title: "Already a member",
    detail: "This shard already has slots.",
    outcome: "not_applied",
  },
  migration_running: {
    status: 409,
    title: "Migration running",
    detail:
      "Wait until the running migration is done, or undo it: POST /sharding-replica/migrations/latest/rollback.",
    outcome: "not_applied",
  },
  too_late: {
    status: 409,
    title: "Too late to roll back",
    detail:
      "The migration is finished, or the old copies of its slots are already being deleted. To move the slots back, start a new migration: remove the shard that was added, or add the one that was removed.",
    outcome: "not_applied",
  },
  unknown_shard: {
    status: 422,
    title: "Unknown shard",
    detail:
      "REDIS_SHARDS has no shard with this id, or the shard has no slots. GET /sharding-replica/shards lists the shards.",
    outcome: "not_applied",
  },
  last_shard: {
    status: 422,
    title: "Last shard",
    detail: "This is the only shard that has slots. Add another shard first.",
    outcome: "not_applied",
  },
  no_candidate: {
    status: 422,
    title: "No replica can take over",
    detail:
      "A replica must answer, take writes, and have all data of a primary that still answers. Where the provider does not allow REPLICAOF (Upstash does not), promote the replica there first.",
    outcome: "not_applied",
  },
  stale_epoch: {
    status: 421,
    title: "The key is moving",
    detail: "The key was between two shards until the deadline. Send the request again.",
    retryable: true,
  },
  data_lost: {
    status: 503,
    title: "Shards have lost data",
    detail:
      'A Redis database came back without its data. Restore it, or accept the loss: POST /sharding-replica/bootstrap with {"discard":true}.',
    retryable: false,
    retryAfterMs: 60_000,
  },
});

/** Answers a `DataLost` that a handler has thrown. */
export function explainDataLost(error: unknown): Refusal | null {
  return error instanceof DataLost ? refuse("data_lost", { outcome: error.outcome }) : null;
}
