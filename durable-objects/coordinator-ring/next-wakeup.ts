/**
 * @module
 * Schedules the coordinator's next round. The coordinator sleeps while idle, because Workers report events to it. A
 * healthy ring therefore costs no Redis command, alarm or written row unless keys are deleted or expire.
 */
import { proportionalDelayMs } from "../../shared/kernel/backoff.ts";
import { leaderEligibleAtMs, type NodeLiveness } from "./failure-detector.ts";

export interface PendingWork {
  readonly nodes: readonly NodeLiveness[];
  /** When tombstone sweeps are due. */
  readonly sweepsAtMs: readonly number[];
  /** When the remaining work became blocked, or null if no work is blocked. */
  readonly stuckSinceMs: number | null;
  /** Whether the ring is in use. If it is not, the coordinator stops retrying once the delay reaches its maximum. */
  readonly isUsed: boolean;
}

/** Blocked work is retried after a tenth of the time for which it has been blocked, within these bounds. */
const BACKOFF = { divisor: 10, minMs: 1_000, maxMs: 10 * 60_000 };

/** Returns the milliseconds until the next round, or null if none is needed. */
export function nextWakeupMs(pending: PendingWork, nowMs: number): number | null {
  const { nodes, sweepsAtMs, stuckSinceMs, isUsed } = pending;
  const sinceMs = nodes.flatMap((node) => (node.state === "down" ? [node.sinceMs] : []));
  if (stuckSinceMs !== null) sinceMs.push(stuckSinceMs);
  const backoffs = sinceMs.map((ms) => proportionalDelayMs(nowMs - ms, BACKOFF));
  const delays = [
    ...backoffs.filter((ms) => isUsed || ms < BACKOFF.maxMs),
    ...nodes.flatMap((node) => leaderEligibleInMs(node, nowMs)),
    // A round sweeps tombstones only after all other work is done.
    ...(stuckSinceMs === null ? sweepsAtMs.map((atMs) => atMs - nowMs) : []),
  ];
  return delays.length === 0 ? null : Math.max(0, Math.min(...delays));
}

/**
 * Returns the time until a node that has come back may lead again, or an empty list if there is nothing to wait for.
 */
function leaderEligibleInMs(node: NodeLiveness, nowMs: number): readonly number[] {
  const inMs = leaderEligibleAtMs(node) - nowMs;
  return node.state !== "down" && inMs > 0 ? [inMs] : [];
}
