/**
 * @module
 * Records what concurrent clients called, what they got back, and when. The checkers in this folder verify such a
 * history: `register-check.ts` for keys that are only read and written, `linearizability.ts` for everything else.
 */
import { assert } from "../kernel/assert.ts";

/** One call of one client on one key. All times come from one clock, in any unit; equal times count as overlapping. */
export interface Operation<Call, Result> {
  readonly client: string;
  readonly key: string;
  readonly call: Call;
  readonly startedAt: number;
  /** `null`: the outcome is unknown. The call may take effect at any time after its start, or never. */
  readonly ended: { readonly at: number; readonly answer: Result } | null;
}

/** Records the outcome of a call. Call exactly one of these methods, once. */
export interface PendingCall<Result> {
  ended(answer: Result): void;
  unknown(): void;
  /** The call certainly had no effect. The history leaves it out. */
  notApplied(): void;
}

type RecordedCall<Call, Result> = {
  readonly begun: Omit<Operation<Call, Result>, "ended">;
  outcome: Operation<Call, Result>["ended"] | "pending" | "not applied";
};

/** Collects operations. Call `begin` before the call is sent, and report its outcome after the reply has arrived. */
export class History<Call, Result> {
  readonly #clock: () => number;
  readonly #entries: RecordedCall<Call, Result>[] = [];

  /** `clock` must be monotonic and shared by all clients. */
  constructor(clock: () => number) {
    this.#clock = clock;
  }

  begin(client: string, key: string, call: Call): PendingCall<Result> {
    const begun = { client, key, call, startedAt: this.#clock() };
    const entry: RecordedCall<Call, Result> = { begun, outcome: "pending" };
    this.#entries.push(entry);
    const settle = (outcome: RecordedCall<Call, Result>["outcome"]) => {
      assert(
        entry.outcome === "pending",
        `the outcome of a call of ${client} on key ${key} was reported twice`,
      );
      entry.outcome = outcome;
    };
    return {
      ended: (answer) => settle({ at: this.#clock(), answer }),
      unknown: () => settle(null),
      notApplied: () => settle("not applied"),
    };
  }

  /** Returns the operations in start order. A call without a reported outcome counts as unknown. */
  operations(): readonly Operation<Call, Result>[] {
    return this.#entries.flatMap(({ begun, outcome }) => {
      if (outcome === "not applied") return [];
      return [{ ...begun, ended: outcome === "pending" ? null : outcome }];
    });
  }
}
