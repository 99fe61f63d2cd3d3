/**
 * @module
 * The rule for outages. Unlike a circuit breaker, it never rejects a call because other calls have failed: their
 * trouble may be over, or may be their own, such as a queue for their request's six connections.
 *
 * 1. Every call tries the store itself. After other calls have failed, it still makes one attempt, but may not retry.
 * 2. If a store has dropped every request for five seconds, a new call gives up when its own probe is dropped too.
 * 3. If a store has been silent for nine seconds, a new read gives up after its own timeout of about a second. A write
 *    keeps its whole deadline.
 *
 * The one exception is a hanging node or replica that a call can do without (`isSkippable`).
 */
import type { Deadline } from "../deadline.ts";
import { STORE_DOWN, UpstreamError } from "../errors.ts";
import type { Clock } from "../time.ts";

/** A dead store drops requests or serves nobody, as while it starts. A hanging store does not respond. */
type FailureKind = "dead" | "hanging";

/** Timeouts may be one request's own trouble, so they must almost fill a default deadline. */
const DOWN_AFTER_MS = { dead: 5_000, hanging: 9_000 };
/** Failures that span less time are retried as usual. */
export const GLITCH_MS = 750;
const MEMORY_MS = 5_000;
/** The time between two probes of one call, and between two requests to a node that is being skipped. */
const PROBE_INTERVAL_MS = 1_000;
const READ_TIMEOUT_MS = 1_000;

/** The rule for one store in one isolate. A call is identified by its deadline. */
export class OutageRule {
  readonly #clock: Clock;
  /** Ends with any response, with a failure of the other kind, or after `MEMORY_MS` without a failure. */
  #outage: { kind: FailureKind; sinceMs: number; lastSeenMs: number } | null = null;
  #sentAtMs = 0;
  readonly #confirmedAtMs = new WeakMap<Deadline, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  sent(): void {
    this.#sentAtMs = this.#clock();
  }

  responded(): void {
    this.#outage = null;
  }

  /** Records a failure that has lasted from `fromMs` until now. */
  failed(kind: FailureKind, fromMs: number = this.#clock()): void {
    const earlier = this.#outageAt(fromMs);
    const sinceMs = earlier?.kind === kind ? earlier.sinceMs : fromMs;
    this.#outage = { kind, sinceMs, lastSeenMs: this.#clock() };
  }

  /** How the store is failing, unless it is only a glitch so far. Calls probe a dead store before they use it. */
  state(): FailureKind | "up" {
    const outage = this.#outageAt(this.#clock());
    return outage && outage.lastSeenMs - outage.sinceMs >= GLITCH_MS ? outage.kind : "up";
  }

  /** Whether rule 2 or 3 applies to a call. One that began earlier in the outage keeps its retries. */
  isDownFor({ startedAtMs = this.#clock(), isRead }: Deadline): boolean {
    const outage = this.#outageAt(startedAtMs);
    if (outage === null || (outage.kind === "hanging" && !isRead)) return false;
    return startedAtMs - outage.sinceMs >= DOWN_AFTER_MS[outage.kind];
  }

  /** The timeout of a read's only attempt under rule 3, or null if that does not apply. */
  readTimeoutMs(call: Deadline): number | null {
    return this.#outage?.kind === "hanging" && this.isDownFor(call) ? READ_TIMEOUT_MS : null;
  }

  /** Records that a call's own probe was dropped, or that its only attempt has timed out. */
  confirmedBy(call: Deadline): void {
    this.#confirmedAtMs.set(call, this.#clock());
  }

  /** Whether the call has only just seen the outage for itself, so that another request would be wasted. */
  wasJustConfirmedBy(call: Deadline): boolean {
    return this.#outage !== null && this.#isRecent(this.#confirmedAtMs.get(call));
  }

  /** Returns the error of a call's request, marked `STORE_DOWN` if the call should give up. */
  explain(error: unknown, call: Deadline): unknown {
    if (!(error instanceof UpstreamError && this.isDownFor(call))) return error;
    const { dependency, fault, outcome } = error;
    const isSilent = fault === "timeout" && this.#outage?.kind === "hanging";
    if (!isSilent && fault !== "circuit_open") return error;
    return new UpstreamError({ dependency, fault, outcome, storeCode: STORE_DOWN });
  }

  /**
   * Whether a call should leave out this node or replica, unless it turns out to need it. More than one request a second
   * to a hanging store would occupy all six connections.
   */
  isSkippable(): boolean {
    return this.state() === "hanging" && this.#isRecent(this.#sentAtMs);
  }

  #outageAt(atMs: number) {
    return this.#outage && atMs - this.#outage.lastSeenMs < MEMORY_MS ? this.#outage : null;
  }

  #isRecent(atMs = Number.NEGATIVE_INFINITY): boolean {
    return this.#clock() - atMs < PROBE_INTERVAL_MS;
  }
}
