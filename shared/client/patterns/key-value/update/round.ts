/**
 * @module
 * A round is one read, the changes of its members in order, and one conditional write. This module decides what each
 * member may be told, and so holds everything that linearizability depends on.
 *
 * Invariants:
 * 1. A member gets its value, or the error of its `change`, only once the value that it saw is known to have been current
 *    during its call: because the write succeeded, or because it saw the unchanged result of a read that began after it.
 * 2. The draft never changes once it has been sent.
 * 3. A round whose write may have been applied is never repeated.
 */
import { asRecord } from "../../../../kernel/as-record.ts";
import type { Waiter } from "../../../../kernel/wait-queue.ts";
import { WriteInDoubt } from "../../../call/write-in-doubt.ts";
import { UPDATE_ATTEMPTS_MAX, UPDATE_GROUP_MAX } from "../../../limits.ts";
import { KvError } from "../../../problem.ts";
import type { Content } from "../value-codec.ts";

export type Result =
  | { readonly value: unknown; readonly content: Content; readonly mayBeRejected?: boolean }
  | { readonly error: unknown };

/** What the other requests know about a call of `update`. It holds only data, because I/O belongs to one request. */
export interface Caller extends Waiter {
  /** Callers share a round only if all of these are identical. With `null`, the caller shares none. */
  sharing: readonly unknown[] | null;
  round: Round | null;
  /** Set once it is final. */
  result?: Result;
  /** How often its `change` has run, and how long that last took. */
  attempts: number;
  changeMs: number;
  /** The total time of those runs that were too slow for a group. */
  slowChangesMs: number;
  /** How many reads and writes it has sent. */
  storeCalls: number;
  /** When it arrived, or when its backoff ends. */
  readyAtMs: number;
  /** When it began the first round of its turn. */
  turnSinceMs: number | null;
}

export interface ConditionalWrite {
  readonly content: Content;
  /** The version that the key must have. If undefined, the key must not exist. */
  readonly version: string | undefined;
  readonly remainingTtlMs: number | undefined;
  readonly writeInDoubt: WriteInDoubt;
  /** Whether another member has sent it before, so that it may already have been applied. */
  readonly isResent?: boolean;
}

export interface StoredEntry {
  readonly content: Content;
  readonly version: string;
  readonly expiresInMs?: number;
}

export type Step = "reading" | "open" | "changing" | "writing" | "ended";

export function canShare({ sharing }: Caller, other: Caller): boolean {
  return !!other.sharing && !!sharing?.every((part, index) => part === other.sharing?.[index]);
}

export class Round {
  /** The callers whose results depend on the write. The first one has always changed the draft. */
  readonly members: Map<Caller, Result> = new Map();
  readonly reader: Caller;
  step: Step = "reading";
  /** Who began the current step, and when. */
  actor: Caller;
  sinceMs: number;
  /** No change begins after this time. */
  closesAtMs = 0;
  draft: Content | undefined;
  readonly #ticket: number;
  readonly #startedAtMs: number;
  #stored: StoredEntry | null = null;
  #write: ConditionalWrite | undefined;

  /** @param ticket callers with a lower one arrived before the read */
  constructor(reader: Caller, { ticket, nowMs }: { ticket: number; nowMs: number }) {
    this.reader = this.actor = reader;
    this.sinceMs = this.#startedAtMs = nowMs;
    this.#ticket = ticket;
  }

  open(stored: StoredEntry | null, closesAtMs: number): void {
    this.#stored = stored;
    this.draft = stored?.content;
    this.closesAtMs = closesAtMs;
    this.step = "open";
  }

  admits(caller: Caller, nowMs: number): boolean {
    const [first = this.reader] = this.members.keys();
    const { size } = this.members;
    const hasRoom = size < UPDATE_GROUP_MAX && nowMs < this.closesAtMs;
    return hasRoom && canShare(first, caller) && (size > 0 || this.beganAfter(caller));
  }

  beganAfter(caller: Caller): boolean {
    return caller.ticket < this.#ticket;
  }

  beginChange(caller: Caller, nowMs: number): void {
    this.#begin("changing", caller, nowMs);
    caller.attempts += 1;
  }

  endChange(caller: Caller, result: Result, nowMs: number): void {
    const isLate = this.step !== "changing";
    const isFirst = this.members.size === 0;
    // The next change must neither see nor replace a value that the service may reject.
    const needsOwnWrite = "content" in result && result.mayBeRejected;
    if (isLate || needsOwnWrite) caller.sharing = null;
    if (!isLate) this.#begin("open", caller, nowMs);
    if (isLate || (needsOwnWrite && !isFirst)) caller.round = null;
    else if (isFirst && "error" in result) caller.result = result;
    else {
      this.members.set(caller, result);
      if ("content" in result) this.draft = result.content;
    }
  }

  /** Returns the write that `caller` must send. Later calls return the same one, which the store applies only once. */
  beginWrite(caller: Caller, nowMs: number): ConditionalWrite {
    if (this.#write) {
      this.actor = caller;
      this.#write = { ...this.#write, isResent: true };
      return this.#write;
    }
    this.#begin("writing", caller, nowMs);
    const { version, expiresInMs } = this.#stored ?? {};
    // Measured from before the read, to compensate for the time that the write spends in transit.
    const remainingTtlMs = expiresInMs && expiresInMs - (nowMs - this.#startedAtMs);
    if (!this.draft) throw new Error("A round with members has a draft");
    this.#write = {
      content: this.draft,
      version,
      remainingTtlMs,
      writeInDoubt: new WriteInDoubt(),
    };
    return this.#write;
  }

  succeed(): void {
    this.#end((_, result) => result);
  }

  /** Ends the round. The members that have no result try again. */
  abandon(): void {
    this.#end(() => null);
  }

  /** Returns whether the write lost a race, so that the members must back off before they try again. */
  fail(error: unknown): boolean {
    if (this.step === "ended") return false;
    const { status, code, outcome, neverApplied } = asRecord(error);
    if (outcome === "applied") this.#end((_, result) => ("error" in result ? result : { error }));
    else if (outcome === "unknown") this.#end(() => ({ error }));
    else if (this.#write?.isResent && !neverApplied) this.giveUp();
    else if (status === 412 || code === "contended") {
      this.#end(({ attempts }) => (attempts < UPDATE_ATTEMPTS_MAX ? null : { error }));
      return true;
    } else {
      // The cause may be one member's value, so each member finds out for itself.
      for (const [member] of this.members) member.sharing = null;
      this.#end(() => (this.members.size > 1 ? null : { error }));
    }
    return false;
  }

  /**
   * Fails a writer whose own request can send nothing more. The other members start over if the write certainly had no
   * effect. Otherwise the round goes on, and one of them resends it.
   */
  failWriter(writer: Caller, error: KvError): void {
    if (this.step === "ended") return;
    const { outcome = "not_applied", problem } = error;
    const mayHaveApplied = outcome !== "not_applied" || this.#write?.isResent;
    writer.result = {
      error: mayHaveApplied ? new KvError({ ...problem, outcome: "unknown" }) : error,
    };
    if (!mayHaveApplied || [...this.members.keys()].every(({ result }) => result)) this.abandon();
  }

  /** Ends a round whose writer is gone, and whose outcome cannot be found out. */
  giveUp(): void {
    const detail = "The request that sent this update ended before the response. Read the key.";
    const problem = { code: "no_answer", status: 0, retryable: false, detail };
    this.#end(() => ({ error: new KvError({ ...problem, outcome: "unknown" }) }));
  }

  #begin(step: Step, actor: Caller, nowMs: number): void {
    this.step = step;
    this.actor = actor;
    this.sinceMs = nowMs;
    actor.round = this;
  }

  /** @param finalResult returns `null` for a member that must try again */
  #end(finalResult: (member: Caller, result: Result) => Result | null): void {
    if (this.step === "ended") return;
    this.step = "ended";
    for (const [member, tentative] of this.members) {
      const result = finalResult(member, tentative);
      if (result) member.result = result;
      else member.round = null;
    }
  }
}
