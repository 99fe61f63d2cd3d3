/**
 * @module
 * Decides from probes whether a node is alive.
 *
 * After one failure a node is suspect and is probed again at once. After two in a row it is down. After two successful
 * probes in a row it is alive again, so a flapping node does not cause an election each time.
 *
 * Two kinds of failures do not count, because the fault is probably the coordinator's: failures of a round that took
 * much longer than its timeouts, and failures of most nodes at once. In the second case no node could take over anyway.
 */
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
export type NodeState = "alive" | "suspect" | "down";

export interface NodeLiveness {
  readonly state: NodeState;
  /**
   * Number of consecutive probes that contradict `state`: failures of a live node, or successes of a node that is down.
   */
  readonly contrary: number;
  readonly sinceMs: number;
  /** How many times in a row the node has gone down shortly after coming back. */
  readonly downs: number;
  readonly lastProbeAt: number | null;
  readonly probeMs: number | null;
  /** When the node's address last changed. */
  readonly movedAtMs?: number;
}

export interface Probe {
  readonly hasResponded: boolean;
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  readonly timeoutMs: number;
  /** At least two members responded in this round, and at least half of those that were not down. */
  readonly didMostRespond: boolean;
}

const STATE_CHANGE_PROBES = 2;
/** A failure that is noticed later than this after its timeout does not count. */
const LATE_FAILURE_MS = 500;

/** A node that has not been probed yet. */
export const INITIAL_LIVENESS: NodeLiveness = {
  state: "alive",
  contrary: 0,
  sinceMs: 0,
  downs: 0,
  lastProbeAt: null,
  probeMs: null,
};

export function applyProbe(liveness: NodeLiveness, probe: Probe): NodeLiveness {
  const { hasResponded, startedAtMs, endedAtMs, timeoutMs, didMostRespond } = probe;
  const tookMs = endedAtMs - startedAtMs;
  if (!hasResponded && tookMs > timeoutMs + LATE_FAILURE_MS) return liveness;
  const probed = {
    ...liveness,
    lastProbeAt: endedAtMs,
    probeMs: hasResponded ? tookMs : liveness.probeMs,
  };
  const isDown = liveness.state === "down";
  if (hasResponded !== isDown) return { ...probed, contrary: 0, state: isDown ? "down" : "alive" };
  const contrary = isDown || didMostRespond ? liveness.contrary + 1 : 1;
  if (contrary < STATE_CHANGE_PROBES)
    return { ...probed, contrary, state: isDown ? "down" : "suspect" };
  if (isDown) return { ...probed, contrary: 0, state: "alive", sinceMs: endedAtMs };
  const isFlapping = endedAtMs - liveness.sinceMs < FLAPPING_WINDOW_MS;
  const downs = isFlapping ? liveness.downs + 1 : 1;
  return { ...probed, contrary: 0, state: "down", sinceMs: endedAtMs, downs };
}

/** A node that goes down within this time after its return is flapping. */
const FLAPPING_WINDOW_MS = 10 * 60_000;
/** How long a node must be alive before it may lead again. The time doubles with each further outage. */
const LEADER_COOLDOWN_MS = 5_000;
const LEADER_COOLDOWN_MS_MAX = 5 * 60_000;

/**
 * How long isolates may still use a node's old address after a deploy. Such isolates could not write to partitions that
 * the node leads.
 */
const DEPLOY_OVERLAP_MS = 10 * 60_000;

export function leaderEligibleAtMs({ sinceMs, downs, movedAtMs }: NodeLiveness): number {
  const step = Math.max(0, downs - 1);
  const atMs =
    sinceMs +
    exponentialDelayMs(step, { firstMs: LEADER_COOLDOWN_MS, maxMs: LEADER_COOLDOWN_MS_MAX });
  return movedAtMs === undefined ? atMs : Math.max(atMs, movedAtMs + DEPLOY_OVERLAP_MS);
}

/** The timeout for calls to nodes. It grows with the latency of the slowest responding node. */
export function nodeTimeoutMs(latenciesMs: readonly number[], atLeastMs = 0): number {
  return Math.min(
    NODE_TIMEOUT_MS_MAX,
    Math.max(NODE_TIMEOUT_MS, atLeastMs, 4 * Math.max(0, ...latenciesMs)),
  );
}

const NODE_TIMEOUT_MS = 300;
const NODE_TIMEOUT_MS_MAX = 2_000;
