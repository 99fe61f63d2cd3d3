import { storeKey } from "../../../redis/keys.ts";
import type { KeyedRecord, RingKey } from "../node-interface.ts";

const PATTERN = "coordinator-ring";

/** The Redis keys of a node. They contain its id, so several nodes may share a database. */
export interface NodeKeys {
  readonly identity: string;
  partition(partition: number): string;
  index(partition: number): string;
  record(key: RingKey): string;
}

/** Returns a cached lookup of each node's keys. `instance` separates deployments that share databases. */
export function nodeKeys(instance: string): (node: string) => NodeKeys {
  const keysByNode = new Map<string, NodeKeys>();
  return (node) => {
    const keys = keysByNode.get(node) ?? buildKeys(instance, node);
    keysByNode.set(node, keys);
    return keys;
  };
}

function buildKeys(instance: string, node: string): NodeKeys {
  const keySpace = { instance, pattern: PATTERN, node, tenant: "-" };
  const partitions = storeKey(keySpace, "partition", "");
  const indexes = storeKey(keySpace, "index", "");
  return {
    identity: storeKey(keySpace, "identity"),
    partition: (partition) => partitions + partition,
    index: (partition) => indexes + partition,
    record: ({ tenant, key }) => storeKey({ ...keySpace, tenant }, "record", key),
  };
}

/** The KEYS of the scripts that change records. */
export function recordKeys(
  keys: NodeKeys,
  partition: number,
  records: readonly Pick<KeyedRecord, "key">[],
): string[] {
  return [
    keys.partition(partition),
    keys.index(partition),
    ...records.map(({ key }) => keys.record(key)),
  ];
}
