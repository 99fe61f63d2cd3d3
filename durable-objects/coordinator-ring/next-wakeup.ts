/**
 * @module
 * Schedules the coordinator's next round. It sleeps while idle, because Workers report events to it. So a healthy
 * ring costs no Redis command, alarm or written row unless keys are deleted or expire.
 */
import { steadyAtMs, type Watched } from "./failure-detector.ts";

export interface Unsettled {
  readonly nodes: readonly Watched[];
  /** When the keys of some partitions are to be checked. */
  readonly sweepsAtMs: readonly number[];
  /** Since when something else is left to do that cannot be done. Null if there is nothing. */
  readonly stuckSinceMs: number | null;
  /** Somebody uses the ring. If not, the coordinator does not wait for ever for something that may never happen. */
  readonly isUsed: boolean;
}

/** What does not work is tried again after a tenth of the time that it has not worked, within these bounds. */
const PAUSE_SHARE = 0.1;
const PAUSE_MS_MIN = 1_000;
const PAUSE_MS_MAX = 10 * 60_000;

/** Milliseconds until the next round; null when none is needed. */
export function nextWakeupMs(unsettled: Unsettled, nowMs: number): number | null {
  const { nodes, sweepsAtMs, stuckSinceMs, isUsed } = unsettled;
  const sinceMs = nodes.flatMap((node) => (node.state === "down" ? [node.sinceMs] : []));
  if (stuckSinceMs !== null) sinceMs.push(stuckSinceMs);
  const pauses = sinceMs.map((ms) => pauseMs(ms, nowMs));
  const delays = [
    ...pauses.filter((ms) => isUsed || ms < PAUSE_MS_MAX),
    ...nodes.flatMap((node) => steadyInMs(node, nowMs)),
    // A round checks keys only after everything else is done.
    ...(stuckSinceMs === null ? sweepsAtMs.map((atMs) => atMs - nowMs) : []),
  ];
  return delays.length === 0 ? null : Math.max(0, Math.min(...delays));
}

function pauseMs(sinceMs: number, nowMs: number): number {
  return Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, PAUSE_SHARE * (nowMs - sinceMs)));
}

/** After that, a node may lead again. */
function steadyInMs(node: Watched, nowMs: number): readonly number[] {
  const inMs = steadyAtMs(node) - nowMs;
  return node.state !== "down" && inMs > 0 ? [inMs] : [];
}
