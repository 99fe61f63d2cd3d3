import type { RiskOfLoss } from "../../../durable-objects/sharding-replica/promote-replica.ts";
import { defineProblems, type ErrorReply } from "../../http/problems/problem.ts";
import { DataLost } from "../directory-calls.ts";

/** Problem responses specific to this pattern. */
export const problem = defineProblems({
  // @error bad_session: The consistency token in the `Kv-Session` header is invalid. Send it exactly as the latest
  //   response returned it, or omit it.
  bad_session: {
    status: 400,
    title: "Invalid session",
    detail:
      "The Kv-Session header is invalid. Send it exactly as the latest response returned it, or omit it to start a new session.",
    errors: [{ at: "header.Kv-Session", message: "must be sent exactly as it was received" }],
  },
  // @error no_such_migration: The migration does not exist, or is too old to be retained. Check the id, or use
  //   `latest`.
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
  // @error migration_running: Another migration is still running. Wait until it is done, or roll it back.
  migration_running: {
    status: 409,
    title: "Migration running",
    detail:
      "Another migration is running. Wait until it is done, or roll it back with POST /sharding-replica/migrations/latest/rollback.",
    outcome: "not_applied",
  },
  // @error too_late: The migration has gone too far to be rolled back. Reverse it with a new one: remove the shard that
  //   you added, or add the one that you removed.
  too_late: {
    status: 409,
    title: "Too late to roll back",
    detail:
      "The migration is finished, or the old copies of its slots are already being deleted. To move the slots back, start a new migration: remove the shard that was added, or add the one that was removed.",
    outcome: "not_applied",
  },
  // @error unknown_shard: The shard is not in `REDIS_SHARDS`, or owns no slots. Check the id, or retry once the
  //   deployment that adds it has finished.
  unknown_shard: {
    status: 422,
    title: "Unknown shard",
    detail:
      "REDIS_SHARDS has no shard with this id, or the shard has no slots. GET /sharding-replica/shards lists the shards.",
    outcome: "not_applied",
  },
  // @error last_shard: The only shard that owns slots cannot be removed. Add another shard first.
  last_shard: {
    status: 422,
    title: "Last shard",
    detail:
      "This is the only shard that owns slots, so it cannot be removed. Add another shard first.",
    outcome: "not_applied",
  },
  // @error no_candidate: No replica of the shard is reachable, writable and up to date enough to be promoted. Check the
  //   replicas, then [promote one](docs/databases.md#promote-a-replica) again.
  no_candidate: {
    status: 422,
    title: "No replica can take over",
    detail:
      "No replica can be promoted: it must be reachable, accept writes and, if the primary still works, have all its data. Check the replicas with GET /sharding-replica/shards. If your provider forbids REPLICAOF, move a working shard by adding a shard and removing this one. Promote the replica at the provider only if the primary is down, and then retry.",
    outcome: "not_applied",
  },
  // @error may_lose_writes: The shard's primary has failed, and its best replica may lack the writes that `detail`
  //   describes. Bring the primary back, or [accept the loss](docs/databases.md#promote-a-replica).
  may_lose_writes: {
    status: 409,
    title: "The promotion may lose writes",
    detail: 'To promote the replica anyway, send {"acceptLoss":true}.',
    outcome: "not_applied",
  },
  stale_epoch: {
    status: 421,
    title: "Key is being migrated",
    detail:
      "The key is being migrated to another shard, and the move did not finish before the request's deadline. Retry the request.",
    retryable: true,
  },
  // @error data_lost: A shard's database has lost its data, or its address in `REDIS_SHARDS` is wrong. Correct the
  //   address, or [restore the data or accept the loss](docs/databases.md#shards-that-lost-data).
  data_lost: {
    status: 503,
    title: "Shards have lost data",
    detail:
      'A shard\'s Redis database has lost its data, or is not the one that has it. Check its address in REDIS_SHARDS, restore it from a backup, or accept the loss: POST /sharding-replica/bootstrap with {"discard":true}.',
    retryable: false,
    retryAfterMs: 60_000,
  },
});

export function noCandidate(
  lagging: readonly { readonly replica: string; readonly lagMs: number }[],
): ErrorReply {
  if (lagging.length === 0) return problem("no_candidate");
  const lags = lagging.map(
    ({ replica, lagMs }) => `"${replica}" lags by ${Math.ceil(lagMs / 1_000)} s`,
  );
  return problem("no_candidate", {
    detail: `The primary still responds, so only a replica that has all its data can take over, but ${lags.join(", and ")}. Nothing was promoted. Retry when GET /sharding-replica/shards shows no lag.`,
  });
}

/** The newest change of a replica that has received no write dates from 1970. */
const NO_WRITE_MS = 10 * 365 * 86_400_000;

export function mayLoseWrites({ replica, failure, sinceMs, slots }: RiskOfLoss): ErrorReply {
  const writes =
    sinceMs > NO_WRITE_MS
      ? "all of the shard's writes"
      : `any write after its newest one, which is ${Math.ceil(sinceMs / 1_000)} s old`;
  const moved = slots === 0 ? "" : `, and all keys of ${slots} slots that had moved to the shard`;
  const alternative =
    failure === null
      ? "Stop the primary while you decide, or its replicas may copy its state. Restore a newer backup of it"
      : "Fix the primary";
  return problem("may_lose_writes", {
    detail: `The primary ${failure ?? "has lost data"}, and the replica with the newest data, "${replica}", may lack ${writes}${moved}. Nothing was promoted. ${alternative}, or send {"acceptLoss":true} to promote that replica.`,
  });
}

/** Maps a `DataLost` from a handler to an error response. */
export function explainDataLost(error: unknown): ErrorReply | null {
  return error instanceof DataLost ? problem("data_lost", { outcome: error.outcome }) : null;
}
