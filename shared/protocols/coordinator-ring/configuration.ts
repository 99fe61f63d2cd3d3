/**
 * @module
 * The configuration of a partition: its nodes, its leader, and how many nodes must agree. The protocol is explained in
 * `durable-objects/coordinator-ring/ring-coordinator.ts`.
 *
 * Any two of the `holders` know every acknowledged write. When the nodes of a partition change, `members` are the new
 * ones. Until all data is copied, two holders and two members must agree. Then the members become the holders.
 *
 * Invariants:
 *
 * 1. The holders of the next configuration are the holders of this one, or its members once they have all data, or its
 *    holders without a node that has lost its data. So any two of them include a node of every earlier quorum. When two
 *    of them reject the old epoch, it has ended, and they know everything that was acknowledged in it.
 * 2. The leader is a holder and a member.
 * 3. A node's id stands for one database: the one that made the node's latest promise to the coordinator. Every call
 *    carries the epoch of that promise (`minEpochs`), and a database that has not promised as much responds as if it
 *    were empty. This excludes a replaced database, whether an outdated isolate still calls it or a deploy brings it
 *    back.
 */
import { assert } from "../../kernel/assert.ts";

/** As many of the holders, and as many of the members, must agree. */
export const QUORUM = 2;

export interface Configuration {
  /** No other configuration of this partition has the same one. */
  readonly epoch: number;
  /** Decides the order of the writes. */
  readonly leader: string;
  /** Three nodes, or two after the third one has lost its data. A single one closes the partition: it has no quorum. */
  readonly holders: readonly string[];
  readonly members: readonly string[];
  /** By node, the last epoch that it is known to have promised. Missing in configurations of earlier releases. */
  readonly minEpochs?: Readonly<Record<string, number>> | undefined;
}

/** The lowest promise with which a database counts as this node. */
export function minEpochOf({ minEpochs = {} }: Configuration, node: string): number {
  return Object.hasOwn(minEpochs, node) ? (minEpochs[node] ?? 0) : 0;
}

/** The configuration after these nodes have promised `epoch`. */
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

const nodesKnown = new WeakMap<Configuration, readonly string[]>();

/** All holders and members, the leader first. */
export function nodesOf(configuration: Configuration): readonly string[] {
  const known = nodesKnown.get(configuration);
  if (known !== undefined) return known;
  const { leader, holders, members } = configuration;
  const nodes = [...new Set([leader, ...members, ...holders])];
  nodesKnown.set(configuration, nodes);
  return nodes;
}

export function isStable({ holders, members }: Configuration): boolean {
  return holders.length === members.length && holders.every((node) => members.includes(node));
}

export function hasQuorum(
  { holders, members }: Configuration,
  agrees: (node: string) => boolean,
): boolean {
  return holders.filter(agrees).length >= QUORUM && members.filter(agrees).length >= QUORUM;
}

/** The form in which nodes store it. A coordinator that has lost its storage reads it from there. */
export function configurationText({ epoch, leader, holders, members }: Configuration): string {
  return [epoch, leader, holders.join(","), members.join(",")].join(" ");
}

/** The form in which Workers get it. Earlier releases ignore the last field. */
export function publishedText(configuration: Configuration): string {
  const minEpochs = nodesOf(configuration).map((node) => minEpochOf(configuration, node));
  return `${configurationText(configuration)} ${minEpochs.join(",")}`;
}

/** Reads either form. */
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
