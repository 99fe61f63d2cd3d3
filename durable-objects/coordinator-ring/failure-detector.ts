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

export interface Watched {
  readonly state: NodeState;
  /** How many probes in a row have contradicted the state. */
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
  readonly isAnswered: boolean;
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  readonly timeoutMs: number;
  /** At least two members responded in this round, and at least half of those that were not down. */
  readonly didMostAnswer: boolean;
}

const CONTRARY_MAX = 2;
/** A failure that is noticed later than this after its timeout does not count. */
const NOTICED_MS = 500;

/** A node that has not been probed yet. */
export const UNKNOWN: Watched = {
  state: "alive",
  contrary: 0,
  sinceMs: 0,
  downs: 0,
  lastProbeAt: null,
  probeMs: null,
};

export function afterProbe(watched: Watched, probe: Probe): Watched {
  const { isAnswered, startedAtMs, endedAtMs, timeoutMs, didMostAnswer } = probe;
  const tookMs = endedAtMs - startedAtMs;
  if (!isAnswered && tookMs > timeoutMs + NOTICED_MS) return watched;
  const seen = {
    ...watched,
    lastProbeAt: endedAtMs,
    probeMs: isAnswered ? tookMs : watched.probeMs,
  };
  const isDown = watched.state === "down";
  if (isAnswered !== isDown) return { ...seen, contrary: 0, state: isDown ? "down" : "alive" };
  const contrary = isDown || didMostAnswer ? watched.contrary + 1 : 1;
  if (contrary < CONTRARY_MAX) return { ...seen, contrary, state: isDown ? "down" : "suspect" };
  if (isDown) return { ...seen, contrary: 0, state: "alive", sinceMs: endedAtMs };
  const isAgain = endedAtMs - watched.sinceMs < AGAIN_MS;
  const downs = isAgain ? watched.downs + 1 : 1;
  return { ...seen, contrary: 0, state: "down", sinceMs: endedAtMs, downs };
}

/** A node that goes down within this time after its return is flapping. */
const AGAIN_MS = 10 * 60_000;
/** How long a node must be alive before it may lead again. The time doubles with each further outage. */
const STEADY_MS = 5_000;
const STEADY_MS_MAX = 5 * 60_000;

/**
 * How long isolates may still use a node's old address after a deploy. Such isolates could not write to partitions that
 * the node leads.
 */
const DEPLOY_MS = 10 * 60_000;

export function steadyAtMs({ sinceMs, downs, movedAtMs }: Watched): number {
  const step = Math.max(0, downs - 1);
  const atMs = sinceMs + exponentialDelayMs(step, { firstMs: STEADY_MS, maxMs: STEADY_MS_MAX });
  return movedAtMs === undefined ? atMs : Math.max(atMs, movedAtMs + DEPLOY_MS);
}

/** The timeout for calls to nodes. It grows with the latency of the slowest responding node. */
export function nodeTimeoutMs(answeredInMs: readonly number[]): number {
  return Math.min(NODE_TIMEOUT_MS_MAX, Math.max(NODE_TIMEOUT_MS, 4 * Math.max(0, ...answeredInMs)));
}

const NODE_TIMEOUT_MS = 300;
const NODE_TIMEOUT_MS_MAX = 2_000;
