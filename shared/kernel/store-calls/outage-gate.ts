/**
 * @module
 * Holds back the requests to a store that is down (`circuit-breaker.ts`), and probes it instead. A probe changes
 * nothing, so a write that is rejected here is `not_applied` and need not wait for its expiry.
 */

import type { Deadline } from "../deadline.ts";
import { isUpstreamSubrequestLimit } from "../errors.ts";
import { type After, type Clock, raceTimeout } from "../time.ts";
import type { Breaker } from "./circuit-breaker.ts";

/** The longest wait for a probe. A later response still closes the breaker for the next call. */
export const PROBE_TIMEOUT_MS = 350;
/** The wait of a call that has already waited long for another store, so that it still fails within half a second. */
const REPEATED_WAIT_MS = 50;
/** A promise ends with the request that created it, so other requests poll for the result of a probe. */
const POLL_INTERVAL_MS = 25;

const delayedCalls = new WeakSet<Deadline>();

interface GatedRequest {
  readonly after: After;
  readonly timeoutMaxMs: number;
  readonly deadlines: readonly Deadline[];
}

/** Returns a function that runs `probe` if one is due, and resolves to whether the store is back. */
export function outageGate(
  breaker: Breaker,
  clock: Clock,
): (request: GatedRequest, probe: () => Promise<unknown>) => Promise<boolean> {
  return async ({ after, timeoutMaxMs, deadlines }, probe) => {
    const wasDelayed = deadlines.some((deadline) => delayedCalls.has(deadline));
    const waitMs = Math.min(timeoutMaxMs, wasDelayed ? REPEATED_WAIT_MS : PROBE_TIMEOUT_MS);
    const startMs = clock();
    if (breaker.admits(clock())) {
      await raceTimeout(after, waitMs, probe()).catch((error: unknown) => {
        if (isUpstreamSubrequestLimit(error)) throw error;
      });
    } else {
      // In a quiet isolate, the store may have returned long ago. Wait for the probe that another request has sent.
      for (let ms = 0; ms < waitMs && breaker.isOutdated(clock()); ms += POLL_INTERVAL_MS) {
        await new Promise<void>((resolve) => after(POLL_INTERVAL_MS, resolve));
      }
    }
    if (clock() - startMs > PROBE_TIMEOUT_MS / 2)
      for (const deadline of deadlines) delayedCalls.add(deadline);
    return breaker.state(clock()) === "closed";
  };
}
