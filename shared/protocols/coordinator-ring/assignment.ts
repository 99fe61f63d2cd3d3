/**
 * @module
 * Assigns partitions to nodes, using consistent hashing with bounded loads.
 *
 * Each partition takes the first nodes after its own position on the hash ring that still have capacity (Mirrokni,
 * Thorup and Zadimoghaddam, "Consistent Hashing with Bounded Loads", 2016). A node that joins takes its share from the
 * fullest nodes, and nothing else moves. A node that leaves gives its partitions to the emptiest ones.
 *
 * The order in which nodes are named does not matter. Their names are hashed, so a node may change its address.
 */

import { assert } from "../../kernel/assert.ts";
import { hashRing } from "../hash-ring/hash-ring.ts";
import { PARTITIONS } from "./partition.ts";

export const REPLICAS = 3;

/** The nodes of each partition, with the preferred leader first. */
export type Assignment = readonly (readonly string[])[];

export function assign(nodes: readonly string[]): Assignment {
  assert(nodes.length >= REPLICAS, "a ring needs three nodes");
  const ring = hashRing(nodes);
  const leaderships = new Capacity(nodes, PARTITIONS);
  const replicaSlots = new Capacity(nodes, PARTITIONS * REPLICAS);
  const preferenceLists = Array.from({ length: PARTITIONS }, (_, at) =>
    ring.after(at / PARTITIONS),
  );
  const leaders = preferenceLists.map((order) => leaderships.take(order));
  for (const leader of leaders) replicaSlots.take([leader]);
  return leaders.map((leader, partition) => {
    const chosen = [leader];
    while (chosen.length < REPLICAS) {
      const order = preferenceLists[partition] ?? [];
      chosen.push(replicaSlots.take(order.filter((node) => !chosen.includes(node))));
    }
    return chosen;
  });
}

/** Counts the partitions of each node against an equal share. */
class Capacity {
  readonly #assignedCounts = new Map<string, number>();
  readonly #fairShare: number;

  constructor(nodes: readonly string[], replicaSlots: number) {
    this.#fairShare = Math.ceil(replicaSlots / nodes.length);
  }

  /** Takes the first node with spare capacity, or the least loaded node if none has any. */
  take(order: readonly string[]): string {
    const taken = (node: string) => this.#assignedCounts.get(node) ?? 0;
    const leastLoaded = order.reduce((a, b) => (taken(b) < taken(a) ? b : a));
    const chosen = order.find((node) => taken(node) < this.#fairShare) ?? leastLoaded;
    this.#assignedCounts.set(chosen, taken(chosen) + 1);
    return chosen;
  }
}

/**
 * Adds a node. It leads and stores as many partitions as the other nodes, and takes them from the most loaded nodes.
 */
export function join(assignment: Assignment, node: string): Assignment {
  const next = assignment.map((nodes) => [...nodes]);
  const { led, held } = countLoads(next);
  const count = held.size + 1;
  const leaderships = Math.floor(PARTITIONS / count);
  const replicaSlots = Math.floor((PARTITIONS * REPLICAS) / count);
  const load = (loads: ReadonlyMap<string, number>, name: string) => loads.get(name) ?? 0;
  const mostLoaded = (nodes: readonly string[]) =>
    nodes.reduce((a, b) => (load(held, b) > load(held, a) ? b : a));
  for (let taken = 0; taken < replicaSlots; taken += 1) {
    const isLeader = taken < leaderships;
    let best = { partition: -1, fullness: -1, left: "" };
    for (const [partition, nodes] of next.entries()) {
      if (nodes.includes(node)) continue;
      const [leader = "", ...followers] = nodes;
      // The old leader stays as a follower if possible, because it already has the data.
      const left = mostLoaded(isLeader ? nodes : followers);
      const fullness = (isLeader ? load(led, leader) * replicaSlots : 0) + load(held, left);
      if (fullness > best.fullness) best = { partition, fullness, left };
    }
    const [leader = "", ...followers] = next[best.partition] ?? [];
    const others = [leader, ...followers].filter((name) => name !== best.left);
    next[best.partition] = isLeader ? [node, ...others] : [...others, node];
    held.set(best.left, load(held, best.left) - 1);
    if (isLeader) led.set(leader, load(led, leader) - 1);
  }
  return next;
}

/**
 * Removes a node, and gives its partitions to the least loaded nodes. Leaders are then rebalanced among nodes that
 * already have the data. Requires that at least three nodes remain.
 */
export function leave(assignment: Assignment, node: string): Assignment {
  const next = assignment.map((nodes) => [...nodes]);
  const names = [...new Set(assignment.flat())].filter((name) => name !== node).sort();
  assert(names.length >= REPLICAS, "a ring needs three nodes");
  const { held } = countLoads(next);
  for (const [partition, nodes] of next.entries()) {
    if (!nodes.includes(node)) continue;
    const others = nodes.filter((name) => name !== node);
    const successor = names
      .filter((name) => !others.includes(name))
      .reduce((a, b) => ((held.get(b) ?? 0) < (held.get(a) ?? 0) ? b : a));
    held.set(successor, (held.get(successor) ?? 0) + 1);
    next[partition] = [...others, successor];
  }
  balanceLeaders(next, names);
  return next;
}

/** Rebalances the leaders, without changing the nodes of any partition. */
export function withBalancedLeaders(assignment: Assignment): Assignment {
  const next = assignment.map((nodes) => [...nodes]);
  balanceLeaders(next, [...new Set(assignment.flat())]);
  return next;
}

/** Promotes followers to leaders wherever that evens out the load. This requires no copying of data. */
function balanceLeaders(assignment: string[][], names: readonly string[]): void {
  const { led } = countLoads(assignment);
  const leaderships = (node: string) => led.get(node) ?? 0;
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const [partition, nodes] of assignment.entries()) {
      const [leader = "", ...followers] = nodes;
      const successor = followers.reduce((a, b) => (leaderships(b) < leaderships(a) ? b : a));
      if (leaderships(leader) - leaderships(successor) < 2) continue;
      led.set(leader, leaderships(leader) - 1).set(successor, leaderships(successor) + 1);
      assignment[partition] = [successor, ...nodes.filter((node) => node !== successor)];
      hasChanged = true;
    }
  }
  assert(
    names.every((node) => leaderships(node) > 0),
    "every node leads something",
  );
}

/** Counts how many partitions each node leads and stores. */
export function countLoads(assignment: Assignment): {
  readonly led: Map<string, number>;
  readonly held: Map<string, number>;
} {
  const led = new Map<string, number>();
  const held = new Map<string, number>();
  for (const nodes of assignment) {
    for (const [at, node] of nodes.entries()) {
      if (at === 0) led.set(node, (led.get(node) ?? 0) + 1);
      held.set(node, (held.get(node) ?? 0) + 1);
    }
  }
  return { led, held };
}
