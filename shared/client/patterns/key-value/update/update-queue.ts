/**
 * @module
 * Schedules the updates of one key in an isolate: who reads, changes or writes next, and how long the others sleep.
 *
 * Callers act in order of arrival. The first one reads, and the last one to change the draft writes it. Rounds normally
 * run one at a time. A stalled round is skipped, and then races the next one as another isolate's would. So does every
 * further round of a caller whose slow changes have used up its turn.
 */
import {
  isOverdue,
  POLL_MS_MAX,
  TURN_TIMEOUT_MS_MAX,
  turnTimeoutMs,
  WaitQueue,
} from "../../../../kernel/wait-queue.ts";
import {
  UPDATE_ATTEMPTS_MAX,
  UPDATE_CHANGE_WAIT_MS,
  UPDATE_EXTRA_CALLS_MAX,
  UPDATE_GATHER_MS_MAX,
  UPDATE_GATHER_MS_MIN,
  UPDATE_GROUP_MAX,
  UPDATE_PAUSE_MS_MAX,
  UPDATE_PAUSE_STEP_MS,
  UPDATE_PAUSE_WRITES,
  UPDATE_POLLS_PER_MS,
  UPDATE_RESEND_MS_MAX,
  UPDATE_TURN_MS_MAX,
} from "../../../limits.ts";
import { type Caller, canShare, Round, type Step } from "./round.ts";

export type Action =
  | { readonly kind: "read" | "change" | "write" | "give_up"; readonly round: Round }
  | { readonly kind: "sleep"; readonly ms: number };

function takesTurns({ slowChangesMs }: Caller): boolean {
  return slowChangesMs < UPDATE_TURN_MS_MAX;
}

export class UpdateQueue {
  /** How long each step last took. Timeouts and polls adapt to it. */
  readonly lastMs: Partial<Record<Step, number>> = { open: 0, changing: 0 };
  /** When a read last met a known outage. Those waiting then read at once, rather than take turns to fail. */
  storeDownAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #callers = new WaitQueue<Caller>();
  #round: Round | null = null;

  /** How long a round admits callers: about as long as a round of their own would take. */
  get gatherMs(): number {
    const roundMs = 2 * (this.lastMs.reading ?? 0);
    return Math.min(UPDATE_GATHER_MS_MAX, Math.max(UPDATE_GATHER_MS_MIN, roundMs));
  }

  enter(sharing: Caller["sharing"], nowMs: number): Caller {
    const counts = { attempts: 0, changeMs: 0, slowChangesMs: 0, storeCalls: 0 };
    const waiter = this.#callers.newWaiter(nowMs);
    return { ...waiter, ...counts, sharing, round: null, readyAtMs: nowMs, turnSinceMs: null };
  }

  leave(me: Caller): void {
    // A change must not be sent after its caller has been aborted.
    if (!me.result && me.round?.step !== "writing") me.round?.abandon();
    this.#callers.remove(me);
    if (this.#callers.size === 0) this.#round = null;
  }

  /** After `waitMsMax` without a turn, the caller starts a round outside the queue. */
  nextAction(me: Caller, { nowMs, waitMsMax }: { nowMs: number; waitMsMax: number }): Action {
    // No other caller may spoil the last attempt.
    if (!me.round && me.attempts >= UPDATE_ATTEMPTS_MAX - 1) me.sharing = null;
    const next = this.#callers.poll(me, nowMs, (caller) => !caller.round && takesTurns(caller));
    if (this.#round && this.#isOver(this.#round, me.sleptAtMs)) this.#round = null;
    let action: Action | null = null;
    if (me.round) action = this.#memberAction(me, me.round, next, nowMs);
    else if (me === next) action = this.#turnAction(me, nowMs);
    const waitEndsAtMs = me.readyAtMs + (takesTurns(me) ? waitMsMax : 0);
    const mayWait = me.round || (nowMs < waitEndsAtMs && me.readyAtMs > this.storeDownAtMs);
    if (!mayWait) action ??= { kind: "read", round: this.#newRound(me, nowMs) };
    if (action) {
      me.dueAtMs = nowMs + TURN_TIMEOUT_MS_MAX;
      return action;
    }
    const ms = Math.min(POLL_MS_MAX, Math.ceil(this.#pollMs(me, next ?? me, nowMs)));
    me.sleptAtMs = nowMs;
    me.dueAtMs = nowMs + ms;
    return { kind: "sleep", ms };
  }

  /** Delays the members of a round that lost a race, in proportion to the round-trip time. They keep their places. */
  backOff(
    { members, reader, sinceMs }: Round,
    { nowMs, jitter }: { nowMs: number; jitter: number },
  ): void {
    // A write takes up to two round trips, and longer while it competes for a quorum.
    const writeMs = Math.max(2 * (this.lastMs.reading ?? 0), nowMs - sinceMs);
    const latencyMs = Math.min(UPDATE_PAUSE_MS_MAX, UPDATE_PAUSE_WRITES * writeMs);
    const stepsMs = UPDATE_PAUSE_STEP_MS * reader.attempts;
    const readyAtMs = nowMs + jitter * Math.max(stepsMs, latencyMs);
    for (const [member] of members) {
      member.readyAtMs = readyAtMs;
      // A slow change would make its group lose again and again.
      if (member.changeMs > this.gatherMs) member.sharing = null;
    }
    if (readyAtMs - (reader.turnSinceMs ?? readyAtMs) > UPDATE_TURN_MS_MAX) {
      this.#callers.remove(reader);
      reader.ticket = this.#callers.nextTicket();
      reader.turnSinceMs = null;
    }
  }

  #isOver({ step, sinceMs, actor }: Round, asOfMs: number): boolean {
    const lastMs = (step === "changing" && actor.changeMs) || this.lastMs[step];
    return step === "ended" || asOfMs - sinceMs > turnTimeoutMs(lastMs);
  }

  #newRound(me: Caller, nowMs: number): Round {
    me.round = new Round(me, { ticket: this.#callers.nextTicket(), nowMs });
    return me.round;
  }

  /** The first waiting caller joins the current round, or starts the next one. */
  #turnAction(me: Caller, nowMs: number): Action | null {
    const round = this.#round;
    if (round?.step === "open" && round.admits(me, nowMs)) return { kind: "change", round };
    const isBusy = round && (round.step !== "open" || round.members.size > 0);
    if (isBusy || nowMs < me.readyAtMs) return null;
    me.turnSinceMs ??= nowMs;
    this.#round = this.#newRound(me, nowMs);
    return { kind: "read", round: this.#round };
  }

  /** Any member can send the write, so that a round depends on no single request. */
  #memberAction(me: Caller, round: Round, next: Caller | undefined, nowMs: number): Action | null {
    const write = { kind: "write", round } as const;
    const waitedMs = me.sleptAtMs - round.sinceMs;
    if (round.step === "changing") return waitedMs > UPDATE_CHANGE_WAIT_MS ? write : null;
    if (round.step === "writing") {
      const hasWriterFailed = round.actor.result !== undefined;
      const isWriterGone = waitedMs >= TURN_TIMEOUT_MS_MAX && isOverdue(round.actor, me.sleptAtMs);
      if (!hasWriterFailed && !isWriterGone) return null;
      return nowMs - round.sinceMs < UPDATE_RESEND_MS_MAX ? write : { kind: "give_up", round };
    }
    if (round !== this.#round || nowMs >= round.closesAtMs) return write;
    if (next && round.admits(next, nowMs)) return null;
    const fewestCalls = Math.min(...Array.from(round.members, ([member]) => member.storeCalls));
    return me.storeCalls - fewestCalls < UPDATE_EXTRA_CALLS_MAX ? write : null;
  }

  #pollMs(me: Caller, next: Caller, nowMs: number): number {
    if (!me.round && !takesTurns(me)) return me.readyAtMs - nowMs;
    const round = me.round ?? this.#round;
    const ahead = me.round ? 0 : this.#callers.position(me) - this.#callers.position(next);
    const roundsAhead = canShare(next, me) ? Math.floor(ahead / UPDATE_GROUP_MAX) : ahead;
    if (!round || (round.step === "open" && !me.round)) {
      // The next caller acts when it wakes, and the others wake in order behind it.
      const actsAtMs = Math.max(next.dueAtMs, round ? 0 : next.readyAtMs);
      const readMs = round || ahead === 0 ? 0 : (this.lastMs.reading ?? 0) / 2;
      return Math.max(1, actsAtMs - nowMs) + readMs + ahead / UPDATE_POLLS_PER_MS;
    }
    // Polls are most frequent around the time at which the step should end.
    const leftMs = round.sinceMs + (this.lastMs[round.step] ?? 0) - nowMs;
    const shortestMs = Math.min(this.#callers.size, UPDATE_GROUP_MAX) / UPDATE_POLLS_PER_MS;
    return Math.max(shortestMs, leftMs / 2, -leftMs / 4) * (1 + roundsAhead);
  }
}
