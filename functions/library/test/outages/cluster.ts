/**
 * @module
 * Prepares a site's nodes and shard with the real coordinators, so that calls to them can succeed. Nothing fails over.
 */
import { Coordinator } from "../../../../durable-objects/coordinator-ring/coordinator.ts";
import { RingRows } from "../../../../durable-objects/coordinator-ring/ring-rows.ts";
import { MaintenanceRows } from "../../../../durable-objects/quorum-consistency/maintenance-rows.ts";
import { NodeMaintenance } from "../../../../durable-objects/quorum-consistency/node-maintenance.ts";
import { Directory } from "../../../../durable-objects/sharding-replica/directory.ts";
import { memorySql } from "../../../../local/testing/stores/memory-sql.ts";
import { deadlineAfter } from "../../../../shared/kernel/deadline.ts";
import { after } from "../../../../shared/kernel/time.ts";
import { partitionOf } from "../../../../shared/protocols/coordinator-ring/partition.ts";
import { nodeKeys } from "../../../../shared/protocols/coordinator-ring/redis/node-keys.ts";
import { redisMaintenance } from "../../../../shared/protocols/coordinator-ring/redis/redis-maintenance.ts";
import { createVoterFactory } from "../../../../shared/protocols/quorum-consistency/redis/redis-node.ts";
import { VoterHealth } from "../../../../shared/protocols/quorum-consistency/voter-health.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { PLATFORM } from "../../../runtime/main-redis.ts";
import { binding } from "./site.ts";

const NODES = [..."abc"].map((id) => ({ id, role: "voter" as const, database: id, url: "" }));
const REPLICA = { id: "r", database: "shard/s/replica/r" };

/** Returns the bindings for a `Site`, and a function that finds a key's leader in the ring. */
export async function prepareCluster(redis: RedisPort) {
  const instance = `cluster-${crypto.randomUUID().slice(0, 8)}`;
  const parts = { ...PLATFORM, newId: () => crypto.randomUUID() };
  const rows = new RingRows(memorySql());
  const nodes = redisMaintenance({ keysOf: nodeKeys(instance), redisOf: () => redis });
  const ring = new Coordinator({ ...parts, rows, nodes, configured: NODES });
  while (((await ring.round()) ?? Infinity) < 1_000 || rows.metadata.phase !== "ready");

  const keeper = new NodeMaintenance({
    ...parts,
    rows: new MaintenanceRows(memorySql()),
    quorum: () => ({
      voters: createVoterFactory(instance, NODES)(() => redis),
      attempts: { ...PLATFORM, deadline: deadlineAfter(PLATFORM.clock, 60_000) },
      after,
      peers: new VoterHealth(),
      onDataLost() {},
      onReturned() {},
      waitUntil() {},
    }),
  });
  while ((await keeper.round()).inMs === 0);

  const shardMap = await new Directory({
    ...parts,
    sql: memorySql(),
    instance,
    shards: [{ id: "s", primary: "shard/s/primary", replicas: [REPLICA] }],
    redisNamed: () => redis,
    addressOf: (name) => name,
  }).map();

  const bindings = {
    INSTANCE: instance,
    RING_COORDINATOR: binding({
      map: async () => ({ texts: ring.texts(), down: [] }),
      async complain() {},
    }),
    QUORUM_KEEPER: binding({ async notice() {} }),
    SHARD_DIRECTORY: binding({ map: async () => shardMap }),
  };
  const leaderOf = (key: string) =>
    rows.partitions[partitionOf({ tenant: "main", key })]?.current.leader;
  return { bindings, leaderOf };
}
