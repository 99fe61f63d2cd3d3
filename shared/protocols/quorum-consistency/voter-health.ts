/**
 * @module
 * What a process remembers of each voter from one call to the next: whether it responded in time, and how far its clock
 * is ahead. So a call queries the fastest first, and knows when to query another one as well (hedged requests: Dean and
 * Barroso, "The Tail at Scale", 2013).
 *
 * All this only saves time and requests. No guarantee depends on it.
 */
import type { Random } from "../../kernel/time.ts";

/** The timeout until a voter has responded: the voters may be on another continent. */
const FIRST_TIMEOUT_MS = 500;
/** How much one answer changes the usual time. */
const USUAL_PART = 1 / 8;
/** A voter is late when it needs so many times the usual time: at least the minimum, and at most the margin more than usual. */
const LATE_FACTOR = 3;
const LATE_MS_MIN = 10;
const LATE_MARGIN_MS_MAX = 300;
/** After this time, one call asks a late voter first again. */
const TRY_AFTER_MS = 1_000;
/** After so long without an answer, a voter has probably missed writes. */
const AWAY_MS = 10_000;
/** For how long the clock of a voter counts as known. */
const CLOCK_KEPT_MS = 10_000;

export interface VoterTime {
  /** By the voter's clock, some time between the other two. */
  readonly nowMs: number;
  readonly askedAtMs: number;
  readonly answeredAtMs: number;
}

export class VoterHealth {
  /** Null until a voter has responded. */
  #usualMs: number | null = null;
  /** Voters that were late or gave no answer, and when they were asked first for the last time. */
  readonly #late = new Map<string, number>();
  /** Voters that have not answered since then. */
  readonly #silentSinceMs = new Map<string, number>();
  readonly #clocks = new Map<string, { readonly aheadMs: number; readonly atMs: number }>();

  /** The usual round trip to a voter; 0 until one has responded. */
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

  /** The order in which to ask: the quick ones, each first equally often, before those that are late. */
  inOrder<Voter extends { readonly id: string }>(
    voters: readonly Voter[],
    nowMs: number,
    random: Random,
  ): readonly Voter[] {
    const from = Math.floor(random() * voters.length);
    const turned = [...voters.slice(from), ...voters.slice(0, from)];
    if (this.#late.size === 0) return turned;
    const [tried, quick, late]: [Voter[], Voter[], Voter[]] = [[], [], []];
    for (const voter of turned) {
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

  /** Whether the voter has not answered for long. */
  isAway(voter: string, nowMs: number): boolean {
    return nowMs - (this.#silentSinceMs.get(voter) ?? nowMs) >= AWAY_MS;
  }

  answered(voter: string, tookMs: number, nowMs: number): void {
    this.#usualMs ??= tookMs;
    if (tookMs > this.timeoutMs) this.failed(voter, nowMs);
    else this.#late.delete(voter);
    this.#silentSinceMs.delete(voter);
    // Bounded, so that one slow voter of three does not change what is usual.
    const countedMs = Math.min(tookMs, Math.max(LATE_MS_MIN, 2 * this.#usualMs));
    this.#usualMs += (countedMs - this.#usualMs) * USUAL_PART;
  }

  /** The voter is late, gave no answer, or has no vote. */
  failed(voter: string, nowMs: number): void {
    if (!this.#late.has(voter)) this.#late.set(voter, nowMs);
    if (!this.#silentSinceMs.has(voter)) this.#silentSinceMs.set(voter, nowMs);
  }

  /** How much the voter's clock is ahead of ours, or a little less; null when that is not known. */
  aheadMs(voter: string, nowMs: number): number | null {
    const known = this.#clocks.get(voter);
    return known !== undefined && Math.abs(nowMs - known.atMs) < CLOCK_KEPT_MS
      ? known.aheadMs
      : null;
  }

  toldTime(voter: string, { nowMs, askedAtMs, answeredAtMs }: VoterTime): void {
    const [leastMs, mostMs] = [nowMs - answeredAtMs, nowMs - askedAtMs];
    const known = this.aheadMs(voter, answeredAtMs) ?? leastMs;
    // A slow answer says less about the clock than a quick one before it, unless a clock was changed.
    const aheadMs = known >= leastMs && known <= mostMs ? known : leastMs;
    this.#clocks.set(voter, { aheadMs, atMs: answeredAtMs });
  }
}
