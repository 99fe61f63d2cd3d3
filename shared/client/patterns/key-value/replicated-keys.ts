/**
 * @module
 * `kv.ring`, `kv.quorum` and `kv.shards`: keys in several Redis databases. Their methods are in `methods.ts` and `watch.ts`.
 */

import type { Service } from "../../call/call.ts";
import { withChecks } from "../../methods/signature.ts";
import {
  createValues,
  type KeyOptions,
  type ReplicaOptions,
  type Values,
  withTyped,
} from "./methods.ts";
import { replicatedSignatures } from "./signatures.ts";
import { createWatch, type WatchablePath, type Watching } from "./watch.ts";

export interface ReplicatedKeys<Stored = unknown, ReadOptions = object>
  extends Values<KeyOptions, ReadOptions, Stored>,
    Watching<Stored> {
  /**
   * Returns the same keys, with a type for their values. The type is not checked at run time.
   *
   * @example
   * const flags = kv.ring.typed<Flag>();
   */
  typed<Value>(): ReplicatedKeys<Value, ReadOptions>;
}

export interface CoordinatorRingApi {
  /**
   * Replicated keys that survive the loss of a database, if `REDIS_NODES` gives each node its own (coordinator-ring).
   * A provider's own failover can still lose a recent write, so keep money and stock in `kv.store` or Postgres.
   *
   * A deleted key occupies memory for up to 12 minutes, or a day longer if it was written with `held`. An expired key
   * stays for an additional tenth of its TTL, at most a day. Neither is removed while one of its nodes is down.
   */
  readonly ring: ReplicatedKeys;
}

export interface QuorumConsistencyApi {
  /**
   * Replicated keys that stay available, with no failover pause, when a database is lost, if `REDIS_NODES` gives each
   * node its own (quorum-consistency). A provider's own failover can still lose a recent write, so keep money and stock
   * in `kv.store` or Postgres.
   */
  readonly quorum: ReplicatedKeys;
}

export interface ShardingReplicaApi {
  /**
   * Keys sharded over several databases, with optional reads from replicas (sharding-replica).
   *
   * An expired key occupies memory for another ten minutes, or a day if it was written with `held`.
   */
  readonly shards: ReplicatedKeys<unknown, ReplicaOptions>;
}

export function coordinatorRingApi(service: Service): CoordinatorRingApi {
  return { ring: createReplicatedKeys(service, "/coordinator-ring/keys/{key}") };
}

export function quorumConsistencyApi(service: Service): QuorumConsistencyApi {
  return { quorum: createReplicatedKeys(service, "/quorum-consistency/keys/{key}") };
}

export function shardingReplicaApi(service: Service): ShardingReplicaApi {
  return {
    shards: createReplicatedKeys(service, "/sharding-replica/keys/{key}", { read: "primary" }),
  };
}

const SIGNATURES = /* @__PURE__ */ replicatedSignatures([]);
const SHARDS_SIGNATURES = /* @__PURE__ */ replicatedSignatures(["read"]);

function createReplicatedKeys(
  service: Service,
  keyPath: WatchablePath,
  readDefaults?: ReplicaOptions,
) {
  const values = createValues(service, keyPath, { readDefaults });
  const methods = { ...values, watch: createWatch(service, keyPath) };
  return withTyped(withChecks(readDefaults ? SHARDS_SIGNATURES : SIGNATURES, methods));
}
