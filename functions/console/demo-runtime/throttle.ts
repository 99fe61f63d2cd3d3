/**
 * @module
 * Throttles the console's requests, however many its panels make.
 */

export interface ThrottleLimits {
  /**
   * The maximum number of concurrent requests. It should match the number of connections that a browser opens to one
   * host.
   */
  readonly inFlightMax: number;
  readonly perSecondMax: number;
}

export interface Clock {
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

export type Throttle = <Result>(work: () => Promise<Result>) => Promise<Result>;

/** Starts each `work` in the order of the calls, as soon as the bounds allow it. */
export function createThrottle(
  { inFlightMax, perSecondMax }: ThrottleLimits,
  { now, sleep }: Clock,
): Throttle {
  const waiting: (() => void)[] = [];
  let inFlight = 0;
  let nextStartMs = Number.NEGATIVE_INFINITY;

  const acquireSlot = async () => {
    if (inFlight < inFlightMax) inFlight += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    const startMs = Math.max(now(), nextStartMs);
    nextStartMs = startMs + 1000 / perSecondMax;
    const pauseMs = startMs - now();
    if (pauseMs > 0) await sleep(pauseMs);
  };
  /** Hands the free slot to the call that has waited longest. */
  const releaseSlot = () => {
    const next = waiting.shift();
    if (next === undefined) inFlight -= 1;
    else next();
  };

  return async (work) => {
    await acquireSlot();
    try {
      return await work();
    } finally {
      releaseSlot();
    }
  };
}
