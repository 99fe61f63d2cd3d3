import type { Overview } from "../../../durable-objects/sharding-replica/directory.ts";
import { locateSlot } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { json } from "../../http/reply.ts";
import { callDirectory, DataLost } from "../directory-calls.ts";
import { toMember } from "../redis/records.ts";
import { readReplicaLags, shardStates } from "../shard-states.ts";
import {
  ADD_SHARD,
  BOOTSTRAP,
  FAIL_OVER,
  GET_MIGRATION,
  GET_SHARDS,
  LOCATE,
  REMOVE_SHARD,
  ROLL_BACK,
} from "./endpoints.ts";
import { mayLoseWrites, noCandidate, problem } from "./problems.ts";
import { createContext, type RequestContext } from "./request-context.ts";

/**
 * Timeout of a failover. If the old primary does not respond, the promotion waits until no Worker uses an old shard
 * map.
 */
const FAILOVER_TIMEOUT_MS = 15_000;

/** Timeout of a bootstrap. It outlasts the directory's retries, which could otherwise succeed after the call has failed. */
const BOOTSTRAP_TIMEOUT_MS = 15_000;

const READ_CALL_OPTIONS = { outcome: "not_applied" } as const;
const WRITE_CALL_OPTIONS = { outcome: "unknown" } as const;

export const shardRoutes = [
  endpoint("GET /shards", GET_SHARDS, async (call) => {
    const context = createContext(call);
    const overview = await fetchOverview(context);
    const states = await shardStates(context, overview);
    const shards = states.map(({ replicas, ...shard }) => ({
      ...shard,
      state: membershipState(overview, shard.id, shard.slots),
      replicas: replicas.map(({ database, ...state }) => ({
        id: parseReplicaId(database),
        ...state,
      })),
    }));
    const unused = (call.deps.config.redisShards ?? [])
      .map(({ id }) => id)
      .filter((id) => shards.every((shard) => shard.id !== id || shard.state === "out"));
    return json(
      { epoch: overview.map.epoch, slots: overview.map.owners.length, shards, unused },
      200,
    );
  }),
  endpoint("GET /shards/locate", LOCATE, async (call) => {
    const context = createContext(call);
    const { map, moving } = await fetchOverview(context);
    const { slot } = toMember(context.tenant, call.query.key);
    const target = moving.find((move) => move.slot === slot)?.target;
    const shard = locateSlot(map, slot).shard.id;
    return json({ slot, shard, ...(target === undefined ? {} : { migratingTo: target }) }, 200);
  }),
  endpoint("POST /shards", ADD_SHARD, (call) => startMigration(call, "join", call.body.id)),
  endpoint("DELETE /shards/{id}", REMOVE_SHARD, (call) =>
    startMigration(call, "leave", call.params.id),
  ),
  endpoint("GET /migrations/{migration}", GET_MIGRATION, async (call) => {
    const { migration: id } = call.params;
    const { directory } = createContext(call);
    const migration = await callDirectory(directory, READ_CALL_OPTIONS, (stub) =>
      stub.migration(id),
    );
    return migration === null ? problem("no_such_migration") : json({ ...migration }, 200);
  }),
  endpoint("POST /migrations/{migration}/rollback", ROLL_BACK, async (call) => {
    const { migration } = call.params;
    const { directory } = createContext(call);
    const reply = await callDirectory(directory, WRITE_CALL_OPTIONS, (stub) =>
      stub.rollBack(migration),
    );
    if (reply.kind === "rolling_back") return json({ migration: reply.migration }, 202);
    return problem(reply.kind === "too_late" ? "too_late" : "no_such_migration");
  }),
  endpoint("POST /shards/{id}/failover", FAIL_OVER, async (call) => {
    call.deps.extendDeadline(FAILOVER_TIMEOUT_MS);
    const { id } = call.params;
    const options = { ...WRITE_CALL_OPTIONS, timeoutMs: FAILOVER_TIMEOUT_MS };
    const context = createContext(call);
    const reply = await callDirectory(context.directory, options, (stub) =>
      stub.promote(id, call.body),
    );
    if (reply.kind === "data_lost") throw new DataLost();
    if (reply.kind === "may_lose_writes") return mayLoseWrites(reply);
    if (reply.kind === "no_candidate") return noCandidate(await findLaggingReplicas(context, id));
    if (reply.kind !== "promoted") return problem(reply.kind);
    return json({ promoted: reply.replica, lostAtMost: { ...reply.lostAtMost } }, 202);
  }),
  endpoint("POST /bootstrap", BOOTSTRAP, async (call) => {
    call.deps.extendDeadline(BOOTSTRAP_TIMEOUT_MS);
    const options = { ...WRITE_CALL_OPTIONS, timeoutMs: BOOTSTRAP_TIMEOUT_MS };
    const { directory } = createContext(call);
    const emptySlots = await callDirectory(directory, options, (stub) => stub.acceptLoss());
    return json({ emptySlots }, 202);
  }),
];

async function startMigration(call: Call, kind: "join" | "leave", shard: string) {
  const { directory } = createContext(call);
  const reply = await callDirectory(directory, WRITE_CALL_OPTIONS, (stub) =>
    stub.start(kind, shard),
  );
  if (reply.kind === "data_lost") throw new DataLost();
  if (reply.kind !== "started") return problem(reply.kind);
  return json({ migration: reply.migration }, 202);
}

async function fetchOverview({ directory }: RequestContext): Promise<Overview> {
  const overview = await callDirectory(directory, READ_CALL_OPTIONS, (stub) => stub.overview());
  if (overview === null) throw new DataLost();
  return overview;
}

type MembershipState = "active" | "joining" | "leaving" | "out";

function membershipState({ migration }: Overview, shard: string, slots: number): MembershipState {
  if (migration?.shard === shard) return migration.kind === "join" ? "joining" : "leaving";
  return slots > 0 ? "active" : "out";
}

/** Extracts the replica ID from the database name `shard/<shard>/replica/<id>`. */
function parseReplicaId(database: string): string {
  return database.slice(database.lastIndexOf("/") + 1);
}

/** Only explains a rejection, which must not turn into another error if the lags cannot be read. */
async function findLaggingReplicas(context: RequestContext, id: string) {
  const overview = await fetchOverview(context).catch(() => null);
  if (overview === null) return [];
  const shards = overview.map.shards.filter((shard) => shard.id === id);
  const lags = await readReplicaLags(context, { ...overview.map, shards });
  return lags
    .filter(({ lagMs }) => lagMs > 0)
    .map(({ database, lagMs }) => ({ replica: parseReplicaId(database), lagMs }));
}
