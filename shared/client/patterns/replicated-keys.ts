/**
 * @module
 * `kv.ring`, `kv.quorum` and `kv.shards`: keys in several Redis databases. Their methods are in `key-value.ts` and `watch.ts`.
 */
import type { Service } from "../call.ts";
import { dispatcher } from "../methods/invoke.ts";
import { type KeyOptions, type ReplicaOptions, type Values, valuesOf } from "./key-value.ts";
import { type WatchablePath, type Watching, watchOf } from "./watch.ts";

export interface CoordinatorRingApi {
  /** Replicated keys that survive the loss of a database (coordinator-ring). */
  readonly ring: Values & Watching;
}

export interface QuorumConsistencyApi {
  /** Replicated keys that stay available, with no failover pause, when a database is lost (quorum-consistency). */
  readonly quorum: Values & Watching;
}

export interface ShardingReplicaApi {
  /** Keys sharded over several databases, with optional reads from replicas (sharding-replica). */
  readonly shards: Values<KeyOptions, ReplicaOptions> & Watching;
}

export function coordinatorRingApi(service: Service): CoordinatorRingApi {
  return { ring: keysAt(service, "/coordinator-ring/keys/{key}") };
}

export function quorumConsistencyApi(service: Service): QuorumConsistencyApi {
  return { quorum: keysAt(service, "/quorum-consistency/keys/{key}") };
}

export function shardingReplicaApi(service: Service): ShardingReplicaApi {
  return { shards: keysAt(service, "/sharding-replica/keys/{key}", { read: "primary" }) };
}

function keysAt(service: Service, keyPath: WatchablePath, readDefaults?: ReplicaOptions) {
  const dispatch = dispatcher(service);
  return { ...valuesOf(dispatch, keyPath, { readDefaults }), watch: watchOf(dispatch, keyPath) };
}
