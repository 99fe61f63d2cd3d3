/**
 * @module
 * The tasks that the lab gives the load generator. Each task is a separate run of the script, so that the lab can choose
 * each load from the results of the previous one. The script reads the task as JSON from the file named by `KV_LAB_TASK`.
 */

/** `obtained` holds the values that the setup received from the service, such as cookies. */
export type Task = { readonly obtained: readonly string[] } & (
  | { readonly kind: "setup" | "clean-up" }
  | { readonly kind: "load"; readonly load: Schedule }
  /** `indexes` lists all requests that were sent, and `unknown` those of them that may or may not have been applied. */
  | {
      readonly kind: "verify";
      readonly indexes: readonly number[];
      readonly unknown?: readonly number[] | undefined;
    }
);

/** Which requests a load sends, and when. */
export interface Schedule {
  /** Index of the first request. */
  readonly first: number;
  readonly requests: number;
  readonly callers: number;
  /** A constant request rate. If `null`, each caller sends its next request as soon as it receives a response. */
  readonly perSecond: number | null;
  /**
   * No request starts later than `withinMs` into the load. Each request that a caller has sent extends that caller's
   * limit by `moreMsEach`.
   */
  readonly withinMs: number;
  readonly moreMsEach: number;
  /** Time for the callers to open their connections, after which they all start together. */
  readonly leadMs: number;
  /** Where a single caller asks for its turns, if its load is interleaved with others. */
  readonly turnUrl?: string;
  /** Whether the load overloads the service on purpose, or follows one that did. */
  readonly expectsRejections?: boolean;
}

/** The lab responds to a request for a turn with the number of requests to send, or with one of these. */
export const TURN = { notYet: 0, end: -1 } as const;
/** A turn ends early after this time, so that a pattern that hangs does not hold up the others. */
const TURN_MS_MAX = 1_000;

export interface TurnTaker extends Pick<Caller, "nowMs" | "send"> {
  /** Sends an unmeasured GET request to the lab, and returns the number in its response. */
  ask(url: string): number;
}

/** Sends a single caller's requests in slices. Time spent waiting for a turn does not count towards its limit. */
export function sendInTurns(load: Schedule, { nowMs, send, ask }: TurnTaker): void {
  let [sent, usedMs] = [0, 0];
  for (;;) {
    const isLast = sent >= load.requests || usedMs >= load.withinMs + sent * load.moreMsEach;
    const granted = ask(`${load.turnUrl}?sent=${sent}&last=${isLast}`);
    if (granted === TURN.end) return;
    const [startMs, until] = [nowMs(), Math.min(load.requests, sent + granted)];
    for (; sent < until && nowMs() - startMs < TURN_MS_MAX; sent += 1)
      send(load.first + sent, null);
    usedMs += nowMs() - startMs;
  }
}

export interface Caller {
  /** Zero-based index of this caller. With n callers, it sends requests `place`, `place` + n, and so on. */
  readonly place: number;
  /** Start time of the load, on the clock of `nowMs`. */
  readonly startMs: number;
  nowMs(): number;
  wait(ms: number): void;
  /** `plannedMs` is the scheduled start time at a constant rate, and `null` otherwise. */
  send(index: number, plannedMs: number | null): void;
}

/** Sends one caller's requests. At a constant rate, a late request is still sent, and does not shift the schedule. */
export function sendCallerRequests(
  load: Schedule,
  { place, startMs, nowMs, wait, send }: Caller,
): void {
  const { first, requests, callers, perSecond, moreMsEach } = load;
  let untilMs = startMs + load.withinMs;
  for (let number = place; number < requests; number += callers) {
    const plannedMs = perSecond === null ? null : startMs + (number * 1_000) / perSecond;
    const earlyMs = (plannedMs ?? startMs) - nowMs();
    if (earlyMs > 0) wait(earlyMs);
    if (nowMs() >= untilMs) return;
    send(first + number, plannedMs);
    untilMs += moreMsEach;
  }
}

/** The numbers 0 to `count` - 1. */
export const firstIndexes = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index);
