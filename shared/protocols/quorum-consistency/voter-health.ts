/**
 * @module
 * Tracks each voter across calls: whether it responded in time, and its clock offset. A call uses this to query
 * responsive voters first, and to decide when to query an additional voter (hedged requests: Dean and Barroso, "The
 * Tail at Scale", 2013). It also remembers the isolate's last round for each key.
 *
 * This only saves time and requests. No guarantee depends on it.
 */
import { boundedCache } from "../../kernel/bounded-cache.ts";
import type { Random } from "../../kernel/time.ts";
import { NO_BALLOT } from "./ballot.ts";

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
const LATE_VOTER_RETRY_MS = 1_000;
/** A voter that has not responded for this long has probably missed writes. */
const UNAVAILABLE_THRESHOLD_MS = 10_000;
/** How long a measured clock offset stays valid. */
const CLOCK_OFFSET_TTL_MS = 10_000;
/** The number of keys whose last finished round is remembered. */
const FINISHED_ROUNDS_MAX = 256;

export interface VoterTime {
  /** The voter's time, read at some point between sending the request and receiving the reply. */
  readonly nowMs: number;
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
}

interface FinishedRound {
  readonly ballot: string;
  readonly tookMs: number;
  /** It had a lease, but sent no accept. */
  readonly isLeaseUnused?: boolean;
}

export class VoterHealth {
  /** Null until a voter has responded. */
  #averageRttMs: number | null = null;
  /** Voters that were late or did not respond, with the time when each was marked late or last tried first. */
  readonly #lateVoters = new Map<string, number>();
  /** For each unresponsive voter, when it first failed to respond. */
  readonly #failingSinceMs = new Map<string, number>();
  readonly #clockOffsets = new Map<string, { readonly aheadMs: number; readonly atMs: number }>();
  readonly #lastRounds = boundedCache<FinishedRound>({
    entriesMax: FINISHED_ROUNDS_MAX,
    ttlMs: Number.POSITIVE_INFINITY,
  });

  /** The average round-trip time to a voter, or 0 until a voter has responded. */
  get usualMs(): number {
    return this.#averageRttMs ?? 0;
  }

  /** How long to wait for a voter before it counts as late. */
  get timeoutMs(): number {
    const usualMs = this.#averageRttMs;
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
    if (this.#lateVoters.size === 0) return rotated;
    const [dueForRetry, responsive, late]: [Voter[], Voter[], Voter[]] = [[], [], []];
    for (const voter of rotated) {
      const sinceMs = this.#lateVoters.get(voter.id);
      if (sinceMs === undefined) responsive.push(voter);
      else if (Math.abs(nowMs - sinceMs) < LATE_VOTER_RETRY_MS) late.push(voter);
      else {
        this.#lateVoters.set(voter.id, nowMs);
        dueForRetry.push(voter);
      }
    }
    return [...dueForRetry, ...responsive, ...late];
  }

  isLate(voter: string): boolean {
    return this.#lateVoters.has(voter);
  }

  /** Whether the voter has been unresponsive for at least `UNAVAILABLE_THRESHOLD_MS`. */
  isUnavailable(voter: string, nowMs: number): boolean {
    return nowMs - (this.#failingSinceMs.get(voter) ?? nowMs) >= UNAVAILABLE_THRESHOLD_MS;
  }

  succeeded(voter: string, tookMs: number, nowMs: number): void {
    this.#averageRttMs ??= tookMs;
    if (tookMs > this.timeoutMs) this.failed(voter, nowMs);
    else this.#lateVoters.delete(voter);
    this.#failingSinceMs.delete(voter);
    // Capped, so that one slow voter out of three does not skew the average.
    const countedMs = Math.min(tookMs, Math.max(LATE_MS_MIN, 2 * this.#averageRttMs));
    this.#averageRttMs += (countedMs - this.#averageRttMs) * AVERAGE_WEIGHT;
  }

  /** Records that the voter was late, did not respond, or has no vote. */
  failed(voter: string, nowMs: number): void {
    if (!this.#lateVoters.has(voter)) this.#lateVoters.set(voter, nowMs);
    if (!this.#failingSinceMs.has(voter)) this.#failingSinceMs.set(voter, nowMs);
  }

  /**
   * Returns this isolate's last finished round for a key. A voter's promise for it is still open if the
   * round needed no accept, or if the accept has not reached that voter.
   */
  lastRound(name: string): FinishedRound {
    return this.#lastRounds.get(name, 0) ?? { ballot: NO_BALLOT, tookMs: 0 };
  }

  recordRound(name: string, round: FinishedRound): void {
    this.#lastRounds.set(name, round, 0);
  }

  /** Returns a lower bound on how far the voter's clock is ahead of ours, or null if that is unknown. */
  aheadMs(voter: string, nowMs: number): number | null {
    const storedOffset = this.#clockOffsets.get(voter);
    return storedOffset !== undefined && Math.abs(nowMs - storedOffset.atMs) < CLOCK_OFFSET_TTL_MS
      ? storedOffset.aheadMs
      : null;
  }

  recordTime(voter: string, { nowMs, sentAtMs, receivedAtMs }: VoterTime): void {
    const [minOffsetMs, maxOffsetMs] = [nowMs - receivedAtMs, nowMs - sentAtMs];
    const storedOffset = this.aheadMs(voter, receivedAtMs) ?? minOffsetMs;
    // A slow reply is less precise than an earlier fast one, so keep the earlier estimate unless a clock was changed.
    const aheadMs =
      storedOffset >= minOffsetMs && storedOffset <= maxOffsetMs ? storedOffset : minOffsetMs;
    this.#clockOffsets.set(voter, { aheadMs, atMs: receivedAtMs });
  }
}
