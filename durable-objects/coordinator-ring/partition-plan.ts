/**
 * @module
 * Decides the next step of one partition. No other module chooses configurations.
 *
 * It compares the current state with the wanted one, and is called again after each step. So elections, nodes that join,
 * leave or have lost their data, and interrupted changes need no code of their own.
 *
 * Each configuration that it returns may follow the current one by the rules in `configuration.ts`.
 */
import {
  type Configuration,
  isStable,
  nodesOf,
  QUORUM,
} from "../../shared/protocols/coordinator-ring/configuration.ts";

export interface PartitionState {
  /** The published configuration, which Workers use. */
  readonly current: Configuration;
  /** Nodes that got all data under the current epoch. Contains the leader when the copying is complete. */
  readonly synced: readonly string[];
  /** All data has been copied to the members under this epoch, so any two of them know all acknowledged writes. */
  readonly hasMoved: boolean;
  /** Nodes may have promised a higher epoch than the current one. The partition then needs a new epoch to work. */
  readonly isFenced: boolean;
  /** What a closed partition continues from if its nodes turn out to have their data after all (`node-addresses.ts`). */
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
      readonly why: Reason;
    }
  /** Bring these nodes and the leader to the same state. */
  | { readonly kind: "copy"; readonly others: readonly string[] }
  /** Too few nodes are alive. Nothing can be done until they return. */
  | { readonly kind: "waiting" }
  /** Fewer than two nodes still have their data. Only an operator can open the partition again. */
  | { readonly kind: "lost" }
  | { readonly kind: "settled" };

/** `lost`: the partition is closed. `recovery`: it is open again (`recovery.ts`, `node-addresses.ts`). */
export type Reason = "election" | "repair" | "move" | "moved" | "balance" | "lost" | "recovery";

/** Done first. `moved` is urgent because until then the partition needs a quorum of the old and the new nodes. */
export const URGENT: ReadonlySet<Reason> = new Set([
  "election",
  "repair",
  "moved",
  "lost",
  "recovery",
]);

export function nextStep(state: PartitionState, target: Target, health: Health): Step {
  const { beforeLoss } = state;
  const from = beforeLoss === undefined ? state : { ...state, current: beforeLoss, isFenced: true };
  const step = nextWorking(from, target, health);
  if (step.kind !== "configure" || step.why === "lost") {
    return beforeLoss === undefined ? step : { kind: "lost" };
  }
  // A node without its data may answer all the same, when it was admitted and the configuration was not published.
  const holders = step.next.holders.filter((node) => !health.isEmptied(node));
  const why = beforeLoss === undefined ? step.why : "recovery";
  return { kind: "configure", next: { ...step.next, holders }, why };
}

function nextWorking(state: PartitionState, target: Target, health: Health): Step {
  const step = nextChange(state, target, health);
  if (!state.isFenced || step.kind === "waiting" || step.kind === "lost") return step;
  if (step.kind === "configure" && URGENT.has(step.why)) return step;
  // The partition does not work without a new epoch. Improvements come later, because they may take long.
  return { kind: "configure", next: state.current, why: "election" };
}

function nextChange(state: PartitionState, target: Target, health: Health): Step {
  const { current, synced, hasMoved } = state;
  const { leader, members } = current;
  const holders = hasMoved ? members : current.holders;
  const keepers = holders.filter((node) => !health.isEmptied(node));
  if (keepers.length < QUORUM) return closing(current, keepers);
  const isUsable = (node: string) => health.isAlive(node) && keepers.includes(node);
  if (keepers.filter(isUsable).length < QUORUM) return { kind: "waiting" };
  const leaderOf = (nodes: readonly string[]) =>
    [target.leader, ...target.members, ...nodes].find(
      (node) => nodes.includes(node) && isUsable(node),
    );

  const returned = nodesOf(current).filter(
    (node) => health.isEmptied(node) && health.isAlive(node),
  );
  if (!isUsable(leader) || returned.length > 0) {
    const elected = isUsable(leader) ? leader : leaderOf(members);
    if (elected === undefined) return { kind: "waiting" };
    const why = elected === leader ? "repair" : "election";
    // A node that is down stays a holder: it may return with its data.
    return { kind: "configure", next: { leader: elected, holders, members }, why };
  }
  if (!isStable(current) && hasMoved) {
    return { kind: "configure", next: { leader, holders, members }, why: "moved" };
  }
  const others = nodesOf(current).filter((node) => node !== leader && health.isAlive(node));
  const isSynced = others.every((node) => synced.includes(node)) && synced.includes(leader);
  if (!isSynced) return { kind: "copy", others };
  if (!isStable(current) && sameNodes(members, target.members)) return { kind: "waiting" };
  return stepToTarget(current, target, isUsable);
}

/**
 * Acknowledged writes may be lost, so nobody may use the partition until an operator has decided. With a single holder it
 * has no quorum, even if other nodes return with the data of an old backup.
 */
function closing(current: Configuration, keepers: readonly string[]): Step {
  if (current.holders.length < QUORUM) return { kind: "lost" };
  const [holder = current.leader] = keepers;
  const next = { leader: holder, holders: [holder], members: nodesOf(current) };
  return { kind: "configure", next, why: "lost" };
}

/** The next step towards the wanted nodes and leader, when all data is in place. */
function stepToTarget(
  current: Configuration,
  target: Target,
  isUsable: (node: string) => boolean,
): Step {
  const { leader, holders, members } = current;
  const isMoving = !sameNodes(members, target.members);
  const stays = (node: string) =>
    holders.includes(node) && members.includes(node) && target.members.includes(node);
  const heir = [target.leader, ...target.members].find((node) => stays(node) && isUsable(node));
  if (isMoving && target.members.includes(leader)) {
    return { kind: "configure", next: { leader, holders, members: target.members }, why: "move" };
  }
  if (heir === undefined || heir === leader || (!isMoving && heir !== target.leader)) {
    return { kind: "settled" };
  }
  return { kind: "configure", next: { leader: heir, holders, members }, why: "balance" };
}

function sameNodes(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}
