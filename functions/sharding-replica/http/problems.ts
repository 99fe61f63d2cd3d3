import { defineProblems, type ErrorReply } from "../../http/problems/problem.ts";
import { DataLost } from "../directory-calls.ts";

/** Problem responses specific to this pattern. */
export const problem = defineProblems({
  bad_session: {
    status: 400,
    title: "Invalid session",
    detail:
      "The Kv-Session header is invalid. Send it exactly as the latest response returned it, or omit it to start a new session.",
    errors: [{ at: "header.Kv-Session", message: "must be sent exactly as it was received" }],
  },
  no_such_migration: {
    status: 404,
    title: "No such migration",
    detail:
      "There is no migration with this id; only the last 100 are retained. Check the id, or use `latest` for the newest one.",
    outcome: "not_applied",
  },
  already_member: {
    status: 409,
    title: "Already a member",
    detail:
      "This shard already owns slots, so there is no need to add it. GET /sharding-replica/shards lists the shards.",
    outcome: "not_applied",
  },
  migration_running: {
    status: 409,
    title: "Migration running",
    detail:
      "Another migration is running. Wait until it is done, or roll it back with POST /sharding-replica/migrations/latest/rollback.",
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
    detail:
      "This is the only shard that owns slots, so it cannot be removed. Add another shard first.",
    outcome: "not_applied",
  },
  no_candidate: {
    status: 422,
    title: "No replica can take over",
    detail:
      "No replica can be promoted: it must be reachable, accept writes and, if the primary is still reachable, have all its data. Check the replicas with GET /sharding-replica/shards. If the provider does not allow REPLICAOF (Upstash does not), promote the replica at the provider first.",
    outcome: "not_applied",
  },
  stale_epoch: {
    status: 421,
    title: "Key is being migrated",
    detail:
      "The key is being migrated to another shard, and the move did not finish before the request's deadline. Retry the request.",
    retryable: true,
  },
  data_lost: {
    status: 503,
    title: "Shards have lost data",
    detail:
      'A shard\'s Redis database has lost its data, or is not the one that has it. Check its address in REDIS_SHARDS, restore it from a backup, or accept the loss: POST /sharding-replica/bootstrap with {"discard":true}.',
    retryable: false,
    retryAfterMs: 60_000,
  },
});

/** Maps a `DataLost` from a handler to an error response. */
export function explainDataLost(error: unknown): ErrorReply | null {
  return error instanceof DataLost ? problem("data_lost", { outcome: error.outcome }) : null;
}
