/**
 * @module
 * Lists a tenant's keys page by page: partition by partition, and in `indexMember` order within each partition.
 *
 * A page queries a quorum of every partition that it touches. It therefore includes every previously acknowledged key,
 * regardless of which nodes lead or fail and where data moves. A key's position in this order never changes, so a key
 * that exists throughout the listing appears in exactly one page. A page may also include keys that no longer exist, so
 * a read must confirm each key.
 */
import { attemptWrite } from "../../kernel/attempts.ts";
import { isUpstreamSubrequestLimit, UpstreamError } from "../../kernel/errors.ts";
import { type Configuration, hasQuorum, minEpochOf, nodesOf } from "./configuration.ts";
import type { KeyLocation, RangeRequest } from "./node-interface.ts";
import { indexMember, keyOfMember, PARTITIONS, partitionOf } from "./partition.ts";
import { noQuorumError, type RingClient, ringError } from "./protocol-context.ts";

export interface KeyRange {
  readonly tenant: string;
  readonly prefix: string;
  /** The last key of the previous page, or null for the first page. */
  readonly after: string | null;
  readonly limit: number;
}

export interface KeyPage {
  readonly places: readonly KeyLocation[];
  readonly isLast: boolean;
}

/** Sorts after every character of an index member. */
const MAX_CHARACTER = "\u007f";
/** Width of the partition number in a sort key, which consists of the padded number, a space and the index member. */
const PARTITION_DIGITS = 3;

/**
 * Lists one page of keys.
 * @throws UpstreamError with a RingFault as its `storeCode` if some nodes responded, but no quorum
 */
export async function listKeys(client: RingClient, range: KeyRange): Promise<KeyPage> {
  const failures: ListFailures = { outdated: new Map(), failed: new Set() };
  const { reply } = await attemptWrite("redis", client.attempts, async () => {
    const byNode = await chooseNodes(client, range, failures);
    const listOn = ([node, nodePartitions]: readonly [string, readonly NodePartition[]]) =>
      listNode(client, range, failures, { node, own: nodePartitions });
    const pending = [...byNode].map(listOn);
    const lists = await Promise.all(pending).catch(async (error: unknown) => {
      const configurations = [...byNode.values()].flat().map(({ configuration }) => configuration);
      const down = configurations.find((configuration) => client.isQuorumDown?.(configuration));
      if (down === undefined || isUpstreamSubrequestLimit(error)) throw error;
      // The other nodes may be back, so give up only if this call's own failures leave no quorum.
      await Promise.allSettled(pending);
      if (hasQuorum(down, (node) => !failures.failed.has(node))) throw error;
      throw noQuorumError(client, down, { storeCode: "TOO_FEW_REPLICAS", outcome: "not_applied" });
    });
    return { kind: "listed" as const, ...mergeLists(lists, range.limit) };
  });
  return reply;
}

/** Failures that earlier attempts have run into. */
interface ListFailures {
  /** For each partition, an epoch that a node has rejected as stale. */
  readonly outdated: Map<number, number>;
  /** Nodes that failed to respond. They are queried only if the others do not form a quorum. */
  readonly failed: Set<string>;
}

interface NodePartition {
  readonly partition: number;
  readonly configuration: Configuration;
}

/** Chooses a quorum for each partition, and returns the partitions grouped by node. */
async function chooseNodes(
  client: RingClient,
  { tenant, after }: KeyRange,
  { outdated, failed }: ListFailures,
): Promise<ReadonlyMap<string, readonly NodePartition[]>> {
  const byNode = new Map<string, NodePartition[]>();
  const first = after === null ? 0 : partitionOf({ tenant, key: after });
  for (let partition = first; partition < PARTITIONS; partition += 1) {
    const staleEpoch = outdated.get(partition) ?? 0;
    const configuration = await client.map.configurationOf(partition, staleEpoch);
    const cost = (node: string) => (failed.has(node) ? 2 : Number(client.map.isDoubtful(node)));
    const chosen = new Set<string>();
    const isEnough = () => hasQuorum(configuration, (node) => chosen.has(node));
    for (const node of nodesOf(configuration).toSorted((a, b) => cost(a) - cost(b))) {
      if (!isEnough()) chosen.add(node);
    }
    if (!isEnough()) {
      const failure = { storeCode: "TOO_FEW_REPLICAS", outcome: "not_applied" } as const;
      throw noQuorumError(client, configuration, failure);
    }
    for (const node of chosen) {
      const nodePartitions = byNode.get(node) ?? [];
      byNode.set(node, nodePartitions);
      nodePartitions.push({ partition, configuration });
    }
  }
  return byNode;
}

interface NodeList {
  /** Sort keys, in ascending order. */
  readonly names: readonly string[];
  /** The node may have more keys. */
  readonly isCut: boolean;
}

async function listNode(
  client: RingClient,
  range: KeyRange,
  { outdated, failed }: ListFailures,
  { node, own: nodePartitions }: { readonly node: string; readonly own: readonly NodePartition[] },
): Promise<NodeList> {
  const { nodes, map } = client;
  const fail = (partition: number, failure: "silent" | "absent") => {
    failed.add(node);
    map.reportFailure(partition, node, failure);
    return ringError("TOO_FEW_REPLICAS", "not_applied");
  };
  const replies = await nodes
    .range(node, buildRangeRequest(range, node, nodePartitions))
    .catch((error: unknown) => {
      if (isUpstreamSubrequestLimit(error)) throw error;
      throw error instanceof UpstreamError
        ? fail(nodePartitions[0]?.partition ?? 0, "silent")
        : error;
    });
  const names = replies.flatMap((reply, at) => {
    const { partition = 0, configuration } = nodePartitions[at] ?? {};
    if (reply.kind === "absent") throw fail(partition, "absent");
    if (reply.kind === "stale") {
      outdated.set(partition, configuration?.epoch ?? 0);
      throw ringError("STALE_EPOCH", "not_applied");
    }
    const number = String(partition).padStart(PARTITION_DIGITS, "0");
    return reply.members.map((member) => `${number} ${member}`);
  });
  return { names, isCut: names.length >= range.limit };
}

function buildRangeRequest(
  { tenant, prefix, after, limit }: KeyRange,
  node: string,
  nodePartitions: readonly NodePartition[],
): RangeRequest {
  const from = indexMember({ tenant, key: prefix });
  const isFirst =
    after !== null && nodePartitions[0]?.partition === partitionOf({ tenant, key: after });
  return {
    partitions: nodePartitions.map(({ partition, configuration }) => ({
      partition,
      epoch: configuration.epoch,
      minEpoch: minEpochOf(configuration, node),
    })),
    from: `[${from}`,
    fromFirst: isFirst ? `(${indexMember({ tenant, key: after })}` : `[${from}`,
    to: `(${from}${MAX_CHARACTER}`,
    limit,
  };
}

/** Merges the lists, up to the last key that every node has reached. */
function mergeLists(lists: readonly NodeList[], limit: number): KeyPage {
  const ends = lists.flatMap(({ names, isCut }) => (isCut ? names.slice(-1) : [])).sort();
  const end = ends[0];
  const names = [...new Set(lists.flatMap((list) => list.names))]
    .filter((name) => end === undefined || name <= end)
    .sort();
  const places = names.slice(0, limit).map((name) => ({
    partition: Number(name.slice(0, PARTITION_DIGITS)),
    key: keyOfMember(name.slice(PARTITION_DIGITS + 1)),
  }));
  return { places, isLast: end === undefined && names.length <= limit };
}
