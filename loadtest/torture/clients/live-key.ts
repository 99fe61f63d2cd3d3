/**
 * @module
 * A key in use: records its history and reports when it has had enough calls. Keys are short-lived, so that their
 * histories can be checked and dropped during the run.
 */

import { History } from "../../../shared/histories/history.ts";
import type {
  Condition,
  KeyValueCall,
  KeyValueResult,
} from "../../../shared/histories/register-model.ts";
import type { Random } from "../../../shared/kernel/time.ts";
import type { KeyHistory, KeyOperation } from "../checks/check-key.ts";
import type { CallOutcome } from "./http-mapping.ts";

/**
 * The workload of a key:
 *
 * - `plain`: unconditional reads and writes, with a long history.
 * - `busy`: all kinds of calls, most of them concurrent.
 * - `slow`: like `busy`, but spread over a longer time, so that faults occur in between.
 * - `expiring`: like `busy`, but with TTLs, if the pattern supports them.
 */
export type KeyWorkload = "plain" | "busy" | "slow" | "expiring";

interface WorkloadDefinition {
  /** Number of such keys at any time. */
  readonly keys: number;
  /** How many calls one such key gets, relative to the others. */
  readonly weight: number;
  readonly callsMax: number;
  /** Calls of unknown outcome after which the key is replaced: each one makes the general checker slower. */
  readonly unknownMax: number;
}

/**
 * The limits of each workload. A record retains an `Idempotency-Key` for a minute or 64 newer writes. Plain keys send
 * no idempotency keys, and other keys are replaced before they reach that limit.
 */
export const KEY_WORKLOADS: Readonly<Record<KeyWorkload, WorkloadDefinition>> = {
  plain: { keys: 16, weight: 4, callsMax: 400, unknownMax: 400 },
  busy: { keys: 2, weight: 16, callsMax: 40, unknownMax: 6 },
  slow: { keys: 10, weight: 1, callsMax: 40, unknownMax: 6 },
  expiring: { keys: 6, weight: 3, callsMax: 40, unknownMax: 6 },
};

/** The TTLs of expiring values. Some end between two calls of one client, and others outlast a node failure. */
const TTLS_MS = [20, 100, 500, 2_000, 5_000] as const;

export interface KeyClock {
  readonly clock: () => number;
  /**
   * Allowance for clock skew: how long after its reported expiry a write with an unknown outcome may still take effect.
   */
  readonly lateMs: number;
}

export class LiveKey {
  readonly name: string;
  readonly use: KeyWorkload;
  readonly #history: History<KeyValueCall, KeyValueResult>;
  readonly #sessionReads: KeyOperation[] = [];
  readonly #unappliedWrites = new Map<string, KeyOperation>();
  readonly #settledAt = new Map<string, number>();
  readonly #clock: () => number;
  readonly #lateMs: number;
  #calls = 0;
  #callsInFlight = 0;
  #unknownOutcomes = 0;
  #version: string | null = null;

  constructor(name: string, use: KeyWorkload, { clock, lateMs }: KeyClock) {
    this.name = name;
    this.use = use;
    this.#clock = clock;
    this.#lateMs = lateMs;
    this.#history = new History(clock);
  }

  /** Whether no more calls should begin on this key. */
  get isUsedUp(): boolean {
    const { callsMax, unknownMax } = KEY_WORKLOADS[this.use];
    return this.#calls >= callsMax || this.#unknownOutcomes >= unknownMax;
  }

  get isIdle(): boolean {
    return this.#callsInFlight === 0;
  }

  /**
   * Begins a session read, which guarantees only read-your-writes and monotonic reads. Call the returned function with
   * its outcome.
   */
  beginSessionRead(client: string): (outcome: CallOutcome) => void {
    const operation = { client, key: this.name, startedAt: this.#clock() };
    this.#calls += 1;
    this.#callsInFlight += 1;
    return (outcome) => {
      this.#callsInFlight -= 1;
      if (outcome.kind !== "answered") return;
      const ended = { at: this.#clock(), answer: outcome.answer };
      this.#sessionReads.push({ ...operation, call: { kind: "read" }, ended });
    };
  }

  /** Begins any other call. Call the returned function with its outcome. */
  begin(client: string, call: KeyValueCall): (outcome: CallOutcome) => void {
    const startedAt = this.#clock();
    const pending = this.#history.begin(client, this.name, call);
    this.#calls += 1;
    this.#callsInFlight += 1;
    return (outcome) => {
      this.#callsInFlight -= 1;
      if (outcome.kind === "answered") {
        this.#rememberVersion(outcome.answer);
        pending.ended(outcome.answer);
      } else if (outcome.kind === "not applied" || call.kind === "read") {
        pending.notApplied();
        if (call.kind !== "write") return;
        const ended = { at: this.#clock(), answer: { kind: "refused" } } as const;
        this.#unappliedWrites.set(call.value, { client, key: this.name, call, startedAt, ended });
      } else {
        this.#unknownOutcomes += 1;
        pending.unknown();
        if (outcome.kind === "unknown" && outcome.isSettled && call.kind === "write") {
          this.#settledAt.set(call.value, this.#clock() + this.#lateMs);
        }
      }
    };
  }

  #rememberVersion(answer: KeyValueResult): void {
    const versioned = answer.kind === "done" ? answer : answer.record;
    if (versioned !== undefined) this.#version = versioned?.version ?? null;
  }

  /** Picks the next call at random. `value` must never have been written before. */
  draw(random: Random, value: string): KeyValueCall {
    if (this.use === "plain") {
      return random() < 0.5 ? { kind: "read" } : { kind: "write", value };
    }
    const kind = random();
    if (kind < 0.3) return { kind: "read" };
    const only = pickCondition(random(), this.#version);
    const condition = only === null ? {} : { only };
    if (kind < 0.42) return { kind: "delete", ...condition };
    if (this.use !== "expiring") return { kind: "write", value, ...condition };
    const ttlMs = TTLS_MS[Math.floor(random() * (TTLS_MS.length + 1))];
    return { kind: "write", value, ...condition, ttlMs };
  }

  history(): KeyHistory {
    return {
      operations: this.#history.operations(),
      sessionReads: this.#sessionReads,
      denied: this.#unappliedWrites,
      settledAt: this.#settledAt,
      isPlain: this.use === "plain",
    };
  }
}

/**
 * Picks a write condition, usually the last version seen. Of several clients that send the same version, only one may
 * succeed.
 */
function pickCondition(draw: number, version: string | null): Condition | null {
  if (draw < 0.45) return version === null ? { kind: "absent" } : { kind: "version", version };
  if (draw < 0.55) return { kind: "absent" };
  return draw < 0.62 ? { kind: "present" } : null;
}
