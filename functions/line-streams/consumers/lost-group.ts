/**
 * @module
 * Decides when a push consumer checks whether a group that vanished with its messages has come back.
 *
 * A provider empties Redis before it restores a backup, and tells nobody when it has finished. A consumer that woke up
 * in between would find nothing to wait for, and sleep until the next send. It cannot tell this from a deletion, so it
 * keeps checking for a limited time. A group that had no messages is never checked, so idle consumers cost nothing.
 */
import { exponentialDelayMs } from "../../../shared/kernel/backoff.ts";

const CHECK_BACKOFF = { firstMs: 10_000, maxMs: 900_000 };
/** These take about a day. */
const CHECKS_MAX = 100;

/** Groups are identified by their `revision`, which changes when one is recreated but not when it is restored. */
export interface GroupWatch {
  /** The group in which messages were last seen waiting, or null if none were. Missing before format 17. */
  readonly awaited?: string | null | undefined;
  readonly lost?: LostGroup | undefined;
}

interface LostGroup {
  readonly revision: string;
  /** How many checks have not found it. */
  readonly checks: number;
  readonly checkAtMs: number;
}

export interface RunFindings {
  /** The group that the run last saw, or null if the topic does not exist. Undefined if it could not find out. */
  readonly revision: string | null | undefined;
  /** Whether that group may have messages left. Undefined if the run has learned nothing new. */
  readonly hasMessages?: boolean | undefined;
}

/** Returns the state after a run. Its fields keep their identity unless they have changed. */
export function watchGroup(
  before: GroupWatch,
  { revision, hasMessages }: RunFindings,
  nowMs: number,
): GroupWatch & { readonly isNewLoss: boolean } {
  // Without a record, the alarm may have been set for a message.
  const { awaited: previous = revision, lost } = before;
  // While the topic exists, sends start runs too, and those must not use up the checks.
  const isCheck =
    lost && (nowMs >= lost.checkAtMs || (revision === null && hasMessages === undefined));
  const stillLost = isCheck ? scheduleCheck(lost.revision, lost.checks + 1, nowMs) : lost;
  if (revision === undefined) return { awaited: previous, lost: stillLost, isNewLoss: false };
  const awaited = (hasMessages ?? previous === revision) ? revision : null;
  if (revision === lost?.revision) return { awaited, lost: undefined, isNewLoss: false };
  // A restore also wipes the replacement of a lost group, but it is the original that comes back.
  if (previous && previous !== revision)
    return { awaited, lost: scheduleCheck(lost?.revision ?? previous, 0, nowMs), isNewLoss: !lost };
  return { awaited, lost: stillLost, isNewLoss: false };
}

function scheduleCheck(revision: string, checks: number, nowMs: number): LostGroup | undefined {
  if (checks >= CHECKS_MAX) return undefined;
  return { revision, checks, checkAtMs: nowMs + exponentialDelayMs(checks, CHECK_BACKOFF) };
}
