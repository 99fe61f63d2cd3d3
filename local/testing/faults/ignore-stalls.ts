/**
 * @module
 * A clock for tests in which a call must do something before its short deadline, or before a cache entry expires.
 */
import { onTestFinished } from "vitest";

const TICK_MS = 10;
const STALL_MS_MIN = 50;

/**
 * Until the current test ends, `Date.now()` leaves out the time during which the process is stalled.
 *
 * @param options.aheadMs a head start. A store's clock does count stalls, so a write with a short deadline would otherwise
 * expire there
 */
export function ignoreStalls({ aheadMs = 0 } = {}): void {
  const realNow = Date.now;
  let offsetMs = aheadMs;
  let readAtMs = realNow();
  Date.now = () => {
    const gapMs = realNow() - readAtMs;
    readAtMs += gapMs;
    if (gapMs >= STALL_MS_MIN) offsetMs -= gapMs - TICK_MS;
    return readAtMs + offsetMs;
  };
  const ticks = setInterval(Date.now, TICK_MS);
  onTestFinished(() => {
    clearInterval(ticks);
    Date.now = realNow;
  });
}
