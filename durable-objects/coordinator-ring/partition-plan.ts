/**
 * @module
 * Decides the next step of one partition. No other module chooses configurations.
 *
 * The planner compares the current state with the target state, and is called again after each step. Elections,
 * interrupted changes, and nodes that join, leave or lose their data therefore need no dedicated code.
 *
 * Every configuration that it returns is a valid successor of the current one under the rules in `configuration.ts`.
 */
import {
  type Configuration,
  isClosed,
  isStable,
  nodesOf,
  QUORUM,
} from "../../shared/protocols/coordinator-ring/configuration.ts";

export interface PartitionState {
  /** The published configuration, which Workers use. */
  readonly current: Configuration;
  /** Nodes that have received all data under the current epoch. Includes the leader once copying is complete. */
  readonly synced: readonly string[];
  /**
   * All data has been copied to the members under this epoch, so any two of them together have every acknowledged
   * write.
   */
  readonly hasMoved: boolean;
  /** Nodes may have promised a higher epoch than the current one. The partition then needs a new epoch to work. */
  readonly isFenced: boolean;
  /**
   * The configuration from which a closed partition resumes if its nodes turn out to have their data after all
   * (`node-addresses.ts`).
   */
  readonly beforeLoss?: Configuration | undefined;
}

export interface Target {
  readonly leader: string;
  readonly members: readonly string[];
}

export interface Health {
  readonly isAlive: (node: string) => boolean;
  /** The node has lost its data of this partition. */
  readonly isEmptied: (node: string) => boolean;
}

export type Step =
  /** Publish this configuration with a new epoch. */
  | {
      readonly kind: "configure";
      readonly next: Omit<Configuration, "epoch">;
      readonly reason: Reason;
    }
  /** Bring these nodes and the leader to the same state. */
  | { readonly kind: "copy"; readonly others: readonly string[] }
  /** Too few nodes are alive. Nothing can be done until they return. */
  | { readonly kind: "waiting" }
  /** Fewer than two nodes still have their data. Only an operator can reopen the partition. */
  | { readonly kind: "lost" }
  | { readonly kind: "settled" };

/**
 * Why a configuration changes. `lost` closes the partition, and `recovery` reopens it (`recovery.ts`,
 * `node-addresses.ts`).
 */
export type Reason = "election" | "repair" | "move" | "moved" | "balance" | "lost" | "recovery";

/**
 * Changes that take priority over all others. `moved` is urgent because, until it is published, the partition needs a
 * quorum of both the old and the new nodes.
 */
export const URGENT_REASONS: ReadonlySet<Reason> = new Set([
  "election",
  "repair",
  "moved",
  "lost",
  "recovery",
]);

export function nextStep(state: PartitionState, target: Target, health: Health): Step {
  const { beforeLoss } = state;
  const from = beforeLoss === undefined ? state : { ...state, current: beforeLoss, isFenced: true };
  const step = nextStepWithFencing(from, target, health);
  if (step.kind !== "configure" || step.reason === "lost") {
    return beforeLoss === undefined ? step : { kind: "lost" };
  }
  // An emptied node must not be a holder: it may still accept calls, if it was admitted under a configuration that was
  // never published.
  const holders = step.next.holders.filter((node) => !health.isEmptied(node));
  const reason = beforeLoss === undefined ? step.reason : "recovery";
  return { kind: "configure", next: { ...step.next, holders }, reason };
}

function nextStepWithFencing(state: PartitionState, target: Target, health: Health): Step {
  const step = nextChange(state, target, health);
  if (!state.isFenced || step.kind === "waiting" || step.kind === "lost") return step;
  if (step.kind === "configure" && URGENT_REASONS.has(step.reason)) return step;
  // The partition is unavailable until it gets a new epoch. Non-urgent changes can be slow, so they come later.
  return { kind: "configure", next: state.current, reason: "election" };
}

function nextChange(state: PartitionState, target: Target, health: Health): Step {
  const { current, synced, hasMoved } = state;
  const { leader, members } = current;
  const holders = hasMoved ? members : current.holders;
  const intactHolders = holders.filter((node) => !health.isEmptied(node));
  if (intactHolders.length < QUORUM) return closePartition(current, intactHolders);
  const isUsable = (node: string) => health.isAlive(node) && intactHolders.includes(node);
  if (intactHolders.filter(isUsable).length < QUORUM) return { kind: "waiting" };
  const chooseLeader = (nodes: readonly string[]) =>
    [target.leader, ...target.members, ...nodes].find(
      (node) => nodes.includes(node) && isUsable(node),
    );

  const nodesToRefill = nodesOf(current).filter(
    (node) => health.isEmptied(node) && health.isAlive(node),
  );
  if (!isUsable(leader) || nodesToRefill.length > 0) {
    const elected = isUsable(leader) ? leader : chooseLeader(members);
    if (elected === undefined) return { kind: "waiting" };
    const reason = elected === leader ? "repair" : "election";
    // A node that is down stays a holder: it may return with its data.
    return { kind: "configure", next: { leader: elected, holders, members }, reason };
  }
  if (!isStable(current) && hasMoved) {
    return { kind: "configure", next: { leader, holders, members }, reason: "moved" };
  }
  const others = nodesOf(current).filter((node) => node !== leader && health.isAlive(node));
  const isSynced = others.every((node) => synced.includes(node)) && synced.includes(leader);
  if (!isSynced) return { kind: "copy", others };
  if (!isStable(current) && sameNodes(members, target.members)) return { kind: "waiting" };
  // A node that is down cannot be emptied, and its old records would bring back keys that were deleted since.
  const canJoin = (node: string) => nodesOf(current).includes(node) || health.isAlive(node);
  return target.members.every(canJoin)
    ? stepToTarget(current, target, isUsable)
    : { kind: "settled" };
}

/**
 * Closes a partition that may have lost acknowledged writes, so that it stays unused until an operator decides. With a
 * single holder it has no quorum, even if other nodes return with data from an old backup.
 */
function closePartition(current: Configuration, intactHolders: readonly string[]): Step {
  if (isClosed(current)) return { kind: "lost" };
  const [holder = current.leader] = intactHolders;
  const next = { leader: holder, holders: [holder], members: nodesOf(current) };
  return { kind: "configure", next, reason: "lost" };
}

/** Returns the next step towards the target members and leader. Requires that all data has been copied. */
function stepToTarget(
  current: Configuration,
  target: Target,
  isUsable: (node: string) => boolean,
): Step {
  const { leader, holders, members } = current;
  const isMoving = !sameNodes(members, target.members);
  const stays = (node: string) =>
    holders.includes(node) && members.includes(node) && target.members.includes(node);
  const successor = [target.leader, ...target.members].find(
    (node) => stays(node) && isUsable(node),
  );
  if (isMoving && target.members.includes(leader)) {
    return {
      kind: "configure",
      next: { leader, holders, members: target.members },
      reason: "move",
    };
  }
  if (
    successor === undefined ||
    successor === leader ||
    (!isMoving && successor !== target.leader)
  ) {
    return { kind: "settled" };
  }
  return { kind: "configure", next: { leader: successor, holders, members }, reason: "balance" };
}

function sameNodes(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}
