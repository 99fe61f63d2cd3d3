/**
 * @module
 * Decides who goes first when proposers compete for a key. Safety depends on none of this, because a node may always
 * reject a prepare. These are all the rules. Between isolates:
 *
 * 1. **Yield to a lease.** A node rejects other prepares until a promise's accept arrives or its lease ends. Otherwise,
 *    no round would finish once prepares arrive more often than rounds end. The holder sets the lease, because only it
 *    knows how long its rounds take. Clocks differ, so a waiter also ends a lease by its own clock. There is no lease
 *    if no accept is expected, and none against the isolate that has finished the round. A call that has met a rival
 *    releases a lease that it did not use.
 * 2. **A current version goes first.** A write that expects the current version displaces an unconditional one, which
 *    can still succeed afterwards. It does so only once, or updates would starve distant sets.
 * 3. **Insist after a split.** A proposer with only one of its two promises is in everyone's way, so it retries at once
 *    without yielding, unless the rival has the longer lease. To keep splits rare, all proposers of a key query the
 *    same two nodes (`round.ts`).
 * 4. **A loser reads,** if the winner's record may decide its call (`agree.ts`). It then backs off while the winner is
 *    busy, or gives up if the deadline would cut another round short and so make its outcome unknown.
 *
 * Within an isolate (`shared-writes.ts`):
 *
 * 5. **Waiting writes share the next round,** in order except for rule 2, unless one's size, deadline or TTL would harm
 *    another. Only deletes follow a delete, because its round may use full nodes.
 * 6. **A write that is short of time stops waiting** for its turn (`key-mutex.ts`).
 */
import { backOff, backOffAfterNoResponse } from "./back-off.ts";
import { maxBallot, NO_BALLOT, newBallot } from "./ballot.ts";
import type { Quorum } from "./query-voters.ts";
import { prepare } from "./round.ts";
import type { RoundFailure } from "./round-failure.ts";
import type { Prepare } from "./voter.ts";

/** A lease covers this multiple of the isolate's last round for the key, up to `LEASE_MS_MAX`. */
const LEASE_FACTOR = 1.5;
const LEASE_MS_MAX = 1_500;
/** The minimum lease after meeting a rival. It allows for an upload whose duration is not known yet. */
const CONTENDED_LEASE_MS = 500;
/** Leases within this factor count as equally long. */
const LEASE_TOLERANCE = 1.1;
/** The first back-off spans at least this fraction of the rival's lease, so that waiting takes few requests. */
const LEASE_POLL_FRACTION = 1 / 8;

const leaseFor = (roundMs: number) => Math.min(LEASE_MS_MAX, LEASE_FACTOR * roundMs);

/** What one call has learned about its rivals. */
export class Contention {
  isInsisting = false;
  readonly #quorum: Quorum;
  #rival = { ballot: NO_BALLOT, untilMs: 0 };
  #leaseMs = 0;
  #leaseMsMin = 0;

  constructor(quorum: Quorum) {
    this.#quorum = quorum;
  }

  /** Returns the lease that the next prepare requests, and the leases that it respects. */
  terms(name: string): Pick<Prepare, "leaseMs" | "yieldsAbove"> {
    const { peers, attempts } = this.#quorum;
    const { ballot, tookMs, isLeaseUnused } = peers.lastRound(name);
    // Replays and stale fencing tokens send no accept, so a stream of them would otherwise hold the key forever.
    const neededMs = isLeaseUnused ? 0 : Math.max(peers.timeoutMs, leaseFor(tookMs));
    const ended = attempts.clock() >= this.#rival.untilMs ? this.#rival.ballot : NO_BALLOT;
    this.#leaseMs = Math.max(this.#leaseMsMin, neededMs);
    return {
      leaseMs: this.#leaseMs,
      yieldsAbove: this.isInsisting ? undefined : maxBallot(ballot, ended),
    };
  }

  recordFailure(
    { ballot, leaseMs = 0, isSplit }: RoundFailure,
    ownBallot: string,
    startedMs: number,
  ): void {
    const mustYield = leaseMs > LEASE_TOLERANCE * this.#leaseMs;
    this.isInsisting = isSplit === true && !mustYield && !this.isInsisting;
    // If nobody preempted the round, only its own promises can be in the way of the next one.
    if (ballot === NO_BALLOT || ballot === ownBallot) {
      this.#rival = { ballot: ownBallot, untilMs: 0 };
      return;
    }
    const roundMs = this.#quorum.attempts.clock() - startedMs;
    this.#leaseMsMin = Math.max(this.#leaseMsMin, CONTENDED_LEASE_MS, leaseFor(roundMs));
    if (leaseMs > 0 && ballot !== this.#rival.ballot)
      this.#rival = { ballot, untilMs: startedMs + leaseMs };
  }

  /** If this call has met a rival and sent no accept, replaces its promise with one that has no lease. */
  releaseUnused(name: string, { ballot, epoch, isDeletion = false }: Prepare): void {
    const quorum = this.#quorum;
    const last = quorum.peers.lastRound(name);
    if (this.#leaseMsMin === 0 || last.ballot !== ballot || !last.isLeaseUnused) return;
    // The ballot is only just above ours, so that a late release displaces no later promise.
    const next = newBallot(() => 0, quorum.attempts.random, ballot);
    const request = { epoch, withContent: false, needsRecord: false, yieldsAbove: ballot };
    quorum.waitUntil(prepare(quorum, name, { ...request, isDeletion, ballot: next }));
  }

  async wait(
    { isSilent, leaseMs }: RoundFailure,
    { round, roundMs }: Record<"round" | "roundMs", number>,
  ): Promise<void> {
    const { attempts } = this.#quorum;
    if (isSilent) await backOffAfterNoResponse(attempts, round);
    else if (!this.isInsisting && leaseMs !== 0)
      await backOff(attempts, round, Math.max(roundMs, LEASE_POLL_FRACTION * (leaseMs ?? 0)));
  }
}
