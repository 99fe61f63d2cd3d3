/**
 * @module
 * Tracks each voter across calls: whether it responded in time, and its clock offset. A call uses this to query
 * responsive voters first, and to decide when to query an additional voter (hedged requests: Dean and Barroso, "The
 * Tail at Scale", 2013).
 *
 * This only saves time and requests. No guarantee depends on it.
 */
import type { Random } from "../../kernel/time.ts";

/** The timeout before any voter has responded. It is generous, because the voters may be on another continent. */
const FIRST_TIMEOUT_MS = 500;
/** The weight of one response in the moving average of the round-trip time. */
const AVERAGE_WEIGHT = 1 / 8;
/**
 * A voter is late after this multiple of the usual round-trip time, but no sooner than `LATE_MS_MIN`, and no later than
 * `LATE_MARGIN_MS_MAX` beyond the usual time.
 */
const LATE_FACTOR = 3;
const LATE_MS_MIN = 10;
const LATE_MARGIN_MS_MAX = 300;
/** Once a voter has been marked late for this long, one call queries it first, to find out whether it has recovered. */
const TRY_AFTER_MS = 1_000;
/** A voter that has not responded for this long has probably missed writes. */
const UNAVAILABLE_MS = 10_000;
/** How long a measured clock offset stays valid. */
const CLOCK_KEPT_MS = 10_000;

export interface VoterTime {
  /** The voter's time, read at some point between sending the request and receiving the reply. */
  readonly nowMs: number;
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
}

export class VoterHealth {
  /** Null until a voter has responded. */
  #usualMs: number | null = null;
  /** Voters that were late or did not respond, with the time when each was marked late or last tried first. */
  readonly #late = new Map<string, number>();
  /** For each unresponsive voter, when it first failed to respond. */
  readonly #silentSinceMs = new Map<string, number>();
  readonly #clocks = new Map<string, { readonly aheadMs: number; readonly atMs: number }>();

  /** The average round-trip time to a voter, or 0 until a voter has responded. */
  get usualMs(): number {
    return this.#usualMs ?? 0;
  }

  /** How long to wait for a voter before it counts as late. */
  get timeoutMs(): number {
    const usualMs = this.#usualMs;
    if (usualMs === null) return FIRST_TIMEOUT_MS;
    return Math.min(usualMs + LATE_MARGIN_MS_MAX, Math.max(LATE_MS_MIN, LATE_FACTOR * usualMs));
  }

  /** How much longer to wait for a voter once another one that was queried with it has responded. */
  get graceMs(): number {
    return this.timeoutMs - this.usualMs;
  }

  /**
   * Returns the order in which to query the voters: the responsive voters in random rotation, followed by the late
   * voters.
   */
  inOrder<Voter extends { readonly id: string }>(
    voters: readonly Voter[],
    nowMs: number,
    random: Random,
  ): readonly Voter[] {
    const from = Math.floor(random() * voters.length);
    const rotated = [...voters.slice(from), ...voters.slice(0, from)];
    if (this.#late.size === 0) return rotated;
    const [tried, quick, late]: [Voter[], Voter[], Voter[]] = [[], [], []];
    for (const voter of rotated) {
      const sinceMs = this.#late.get(voter.id);
      if (sinceMs === undefined) quick.push(voter);
      else if (Math.abs(nowMs - sinceMs) < TRY_AFTER_MS) late.push(voter);
      else {
        this.#late.set(voter.id, nowMs);
        tried.push(voter);
      }
    }
    return [...tried, ...quick, ...late];
  }

  isLate(voter: string): boolean {
    return this.#late.has(voter);
  }

  /** Whether the voter has been unresponsive for at least `UNAVAILABLE_MS`. */
  isUnavailable(voter: string, nowMs: number): boolean {
    return nowMs - (this.#silentSinceMs.get(voter) ?? nowMs) >= UNAVAILABLE_MS;
  }

  succeeded(voter: string, tookMs: number, nowMs: number): void {
    this.#usualMs ??= tookMs;
    if (tookMs > this.timeoutMs) this.failed(voter, nowMs);
    else this.#late.delete(voter);
    this.#silentSinceMs.delete(voter);
    // Capped, so that one slow voter out of three does not skew the average.
    const countedMs = Math.min(tookMs, Math.max(LATE_MS_MIN, 2 * this.#usualMs));
    this.#usualMs += (countedMs - this.#usualMs) * AVERAGE_WEIGHT;
  }

  /** Records that the voter was late, did not respond, or has no vote. */
  failed(voter: string, nowMs: number): void {
    if (!this.#late.has(voter)) this.#late.set(voter, nowMs);
    if (!this.#silentSinceMs.has(voter)) this.#silentSinceMs.set(voter, nowMs);
  }

  /** Returns a lower bound on how far the voter's clock is ahead of ours, or null if that is unknown. */
  aheadMs(voter: string, nowMs: number): number | null {
    const known = this.#clocks.get(voter);
    return known !== undefined && Math.abs(nowMs - known.atMs) < CLOCK_KEPT_MS
      ? known.aheadMs
      : null;
  }

  recordTime(voter: string, { nowMs, sentAtMs, receivedAtMs }: VoterTime): void {
    const [leastMs, mostMs] = [nowMs - receivedAtMs, nowMs - sentAtMs];
    const known = this.aheadMs(voter, receivedAtMs) ?? leastMs;
    // A slow reply is less precise than an earlier fast one, so keep the earlier estimate unless a clock was changed.
    const aheadMs = known >= leastMs && known <= mostMs ? known : leastMs;
    this.#clocks.set(voter, { aheadMs, atMs: receivedAtMs });
  }
}
