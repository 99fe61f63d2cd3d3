/**
 * @module
 * Estimates the round-trip time to one store, and derives the shortest timeout that a healthy store would meet. It
 * follows RFC 6298 ("Computing TCP's Retransmission Timer"), with three changes:
 *
 * - The second sample replaces the first, which includes opening a connection and starting the isolate.
 * - Only responses that are slower than the average add to the variation, so a fast one never lengthens the timeout.
 * - The timeout leaves room for a new connection, because the runtime does not reveal when it opens a connection.
 *
 * There is no backoff. Every response belongs to exactly one request, so one that arrives late is a valid sample.
 */

/** The timeout before the first response: enough for a new connection to the other side of the world. */
export const INITIAL_TIMEOUT_MS = 1_200;

/** Upper bound on the estimated timeout. */
export const TIMEOUT_MAX_MS = 3_000;

/** Round trips of a request on a new connection: the TCP handshake, the TLS handshake, and the request itself. */
const NEW_CONNECTION_ROUND_TRIPS = 3;

/** Alpha, beta and K of the RFC. */
const AVERAGE_GAIN = 1 / 8;
const VARIATION_GAIN = 1 / 4;
const VARIATION_FACTOR = 4;

/** An isolate's latency estimate for one store. */
export interface RoundTripTime {
  /** The smoothed round-trip time. Null before the first response. */
  smoothedMs(): number | null;
  /**
   * How long a healthy store may take to respond, in whole milliseconds. For a nearby store, this is just a few
   * milliseconds.
   */
  timeoutMs(): number;
}

export interface RoundTripEstimator extends RoundTripTime {
  /** Records the time from a request to its response. */
  observe(elapsedMs: number): void;
}

export function roundTripEstimator(): RoundTripEstimator {
  let samples = 0;
  let latestMs = 0;
  let smoothedMs = 0;
  let variationMs = 0;
  return {
    observe(elapsedMs) {
      // The clock was set back.
      if (elapsedMs < 0) return;
      latestMs = Math.min(elapsedMs, TIMEOUT_MAX_MS);
      samples += 1;
      if (samples <= 2) {
        smoothedMs = latestMs;
        variationMs = latestMs / 2;
      } else {
        variationMs += VARIATION_GAIN * (Math.max(0, latestMs - smoothedMs) - variationMs);
        smoothedMs += AVERAGE_GAIN * (latestMs - smoothedMs);
      }
    },
    smoothedMs: () => (samples === 0 ? null : smoothedMs),
    timeoutMs() {
      if (samples === 0) return INITIAL_TIMEOUT_MS;
      const connectMs = NEW_CONNECTION_ROUND_TRIPS * Math.min(smoothedMs, latestMs);
      const timeoutMs = Math.max(smoothedMs + VARIATION_FACTOR * variationMs, connectMs);
      return Math.min(Math.ceil(timeoutMs), TIMEOUT_MAX_MS);
    },
  };
}
