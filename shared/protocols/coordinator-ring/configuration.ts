/**
 * @module
 * The configuration of a partition: its nodes, its leader, and how many nodes must agree. The protocol is explained in
 * `durable-objects/coordinator-ring/ring-coordinator.ts`.
 *
 * Any two of the `holders` together have every acknowledged write. When the nodes of a partition change, `members` are
 * the new nodes. Until all data is copied, two holders and two members must agree. Then the members become the holders.
 *
 * Invariants:
 *
 * 1. The holders of the next configuration are the holders of this one, or its members once they have all data, or its
 *    holders without a node that has lost its data. Any two holders therefore include a node of every earlier quorum.
 *    Once two holders reject the old epoch, that epoch has ended, and they have every write that was acknowledged in
 *    it.
 * 2. The leader is a holder and a member.
 * 3. A node's id stands for one database: the one that made the node's latest promise to the coordinator. Every call
 *    carries the epoch of that promise (`minEpochs`), and a database with a lower promise responds as if it were empty.
 *    This excludes a replaced database, whether an outdated isolate still calls it or a deploy brings it back.
 */
import { assert } from "../../kernel/assert.ts";

/** Number of holders, and also of members, that must agree. */
export const QUORUM = 2;

export interface Configuration {
  /** Unique among the configurations of this partition. */
  readonly epoch: number;
  /** Decides the order of the writes. */
  readonly leader: string;
  /** Three nodes, or two after the third has lost its data. A single holder is no quorum, and closes the partition. */
  readonly holders: readonly string[];
  readonly members: readonly string[];
  /** The last epoch that each node is known to have promised. A stored configuration may lack it. */
  readonly minEpochs?: Readonly<Record<string, number>> | undefined;
}

/** Returns the lowest epoch that a database must have promised to count as this node. */
export function minEpochOf({ minEpochs = {} }: Configuration, node: string): number {
  return Object.hasOwn(minEpochs, node) ? (minEpochs[node] ?? 0) : 0;
}

/** Returns the configuration, updated to record that these nodes have promised `epoch`. */
export function withPromises(
  configuration: Configuration,
  nodes: readonly string[],
  epoch: number = configuration.epoch,
): Configuration {
  const entries = nodesOf(configuration).map((node) => {
    return [node, nodes.includes(node) ? epoch : minEpochOf(configuration, node)] as const;
  });
  return { ...configuration, minEpochs: Object.fromEntries(entries) };
}

const nodesCache = new WeakMap<Configuration, readonly string[]>();

/** All holders and members, the leader first. */
export function nodesOf(configuration: Configuration): readonly string[] {
  const cached = nodesCache.get(configuration);
  if (cached !== undefined) return cached;
  const { leader, holders, members } = configuration;
  const nodes = [...new Set([leader, ...members, ...holders])];
  nodesCache.set(configuration, nodes);
  return nodes;
}

export function isStable({ holders, members }: Configuration): boolean {
  return holders.length === members.length && holders.every((node) => members.includes(node));
}

/** Whether two nodes have lost the partition's data, so that only an operator can reopen it. */
export function isClosed({ holders }: Configuration): boolean {
  return holders.length < QUORUM;
}

export function hasQuorum(
  { holders, members }: Configuration,
  agrees: (node: string) => boolean,
): boolean {
  return holders.filter(agrees).length >= QUORUM && members.filter(agrees).length >= QUORUM;
}

/**
 * Serializes a configuration for storage on the nodes. A coordinator that has lost its storage reads it back from them.
 */
export function configurationText({ epoch, leader, holders, members }: Configuration): string {
  return [epoch, leader, holders.join(","), members.join(",")].join(" ");
}

/** Serializes a configuration for Workers. */
export function publishedText(configuration: Configuration): string {
  const minEpochs = nodesOf(configuration).map((node) => minEpochOf(configuration, node));
  return `${configurationText(configuration)} ${minEpochs.join(",")}`;
}

/** Parses the output of `configurationText` or `publishedText`. */
export function parseConfiguration(text: string): Configuration {
  const [epoch, leader, holders, members, minEpochs] = text.split(" ");
  assert(leader && holders && members, "a node has stored a malformed configuration");
  const configuration = {
    epoch: Number(epoch),
    leader,
    holders: holders.split(","),
    members: members.split(","),
  };
  if (minEpochs === undefined) return configuration;
  const epochs = minEpochs.split(",");
  const entries = nodesOf(configuration).map((node, at) => [node, Number(epochs[at])] as const);
  return { ...configuration, minEpochs: Object.fromEntries(entries) };
}
