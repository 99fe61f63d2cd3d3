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

export function parseConfiguration(text: string): Configuration {
  const [epoch, leader, holders, members] = text.split(" ");
  assert(leader && holders && members, "a node has stored a malformed configuration");
  return {
    epoch: Number(epoch),
    leader,
    holders: holders.split(","),
    members: members.split(","),
  };
}
