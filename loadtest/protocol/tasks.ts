/**
 * @module
 * The tasks that the lab gives k6. Each is one `k6 run`, which reads it as JSON from the file `KV_LAB_TASK`, so the lab
 * can choose each load from the results of the previous one.
 */

/** `obtained`: what the setup got from the service, such as cookies. */
export type Task = { readonly obtained: readonly string[] } & (
  | { readonly kind: "setup" | "clean-up" }
  | { readonly kind: "load"; readonly load: Schedule }
  /** `indexes`: the numbers of all requests that were sent. */
  | { readonly kind: "verify"; readonly indexes: readonly number[] }
);

/** Which requests a load sends, and when. */
export interface Schedule {
  /** The requests have the numbers from `first` on. */
  readonly first: number;
  readonly requests: number;
  readonly callers: number;
  /** A constant rate; `null`: each caller sends a request when it has the answer to the one before. */
  readonly perSecond: number | null;
  /** No request begins later than `withinMs`, plus `moreMsEach` for each request that its caller has sent. */
  readonly withinMs: number;
  readonly moreMsEach: number;
  /** The callers have so long to open their connections. Then all begin together. */
  readonly leadMs: number;
}

export interface Caller {
  /** From 0. The callers take turns: of n, this one sends the requests `place`, `place` + n, … */
  readonly place: number;
  /** When the load begins, on the clock of `nowMs`. */
  readonly startMs: number;
  nowMs(): number;
  wait(ms: number): void;
  /** `plannedMs`: the planned start at a constant rate, else `null`. */
  send(index: number, plannedMs: number | null): void;
}

/** Sends the requests of one caller. At a constant rate a late request is not left out, and the plan does not move. */
export function sendShare(load: Schedule, { place, startMs, nowMs, wait, send }: Caller): void {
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
