/**
 * @module
 * The Redis keys of a node. Each contains the node's id, so several nodes can share a database.
 */
import { storeKey } from "../../../redis/keys.ts";
import { STRIPES, stripeOf } from "../node-interface.ts";

const PATTERN = "quorum-consistency";

/** The name of a record is its `tenantKey`. */
export interface NodeKeys {
  /** hash: promised, accepted, history, ops, type, value, idle, lease (`prepare.lua`). */
  record(name: string): string;
  /** hash: members, epoch, born (ballot of the epoch in which the node got its vote), floor (`collect-tombstones.ts`). */
  mark(stripe: number): string;
  /** sorted set, all with score 0. */
  names(stripe: number): string;
  /** sorted set: names of deleted records, by the time of deletion. */
  deleted(stripe: number): string;
  /** sorted set: names of expiring values, by expiry time. */
  expiring(stripe: number): string;
  readonly candidate: string;
  /** sorted set: names of records that another node has missed, by the time of the hint. */
  hints(node: string): string;
}

/** The KEYS of the scripts that change a record. */
export function recordKeys(keys: NodeKeys, name: string): [string, string, string, string] {
  const stripe = stripeOf(name);
  return [keys.record(name), keys.mark(stripe), keys.names(stripe), keys.deleted(stripe)];
}

export function expiringKey(keys: NodeKeys, name: string): string {
  return keys.expiring(stripeOf(name));
}

export function markKeys({ mark }: NodeKeys): string[] {
  return Array.from({ length: STRIPES }, (_, stripe) => mark(stripe));
}

export function deletedKeys({ deleted, expiring }: NodeKeys): string[] {
  return [deleted, expiring].flatMap((keyFor) =>
    Array.from({ length: STRIPES }, (_, at) => keyFor(at)),
  );
}

/** The tenant part is empty in all these keys, so no tenant can own one of them. */
export function nodeKeys(instance: string, node: string): NodeKeys {
  const prefix = storeKey({ instance, pattern: PATTERN, node, tenant: "" });
  return {
    record: (name) => `${prefix}${name}`,
    mark: (stripe) => `${prefix}:mark:${stripe}`,
    names: (stripe) => `${prefix}:names:${stripe}`,
    deleted: (stripe) => `${prefix}:deleted:${stripe}`,
    expiring: (stripe) => `${prefix}:expiring:${stripe}`,
    candidate: `${prefix}:candidate`,
    hints: (other) => storeKey({ instance, pattern: PATTERN, node, tenant: "" }, "hints", other),
  };
}
