/**
 * @module
 * The faults that can be injected between a client and a store. redis-http and neon-http consult a `FaultEngine` for
 * each request; the control endpoint adds and removes faults.
 *
 * An `error` can imitate an exhausted plan: status 400 with "ERR max requests limit exceeded" for Redis, or 402 with
 * "Your project has exceeded the compute time quota" for Postgres.
 */

/** `../supervisor/control/control-help.ts` says what each kind does. */
export const FAULT_KINDS = [
  "refuse",
  "drop-request",
  "drop-response",
  "hang",
  "delay",
  "delay-response",
  "duplicate",
  "error",
  "garbage",
  "lag",
] as const;

/** The maximum number of active faults. */
export const FAULTS_MAX = 100;

export type FaultKind = (typeof FAULT_KINDS)[number];

export interface FaultSpec {
  /** A node id of the stack (`main`, `node-1`, `shard-1-replica-1`, …), `postgres`, or `*`. */
  readonly target: string;
  readonly kind: FaultKind;
  /** The probability that a matching request is hit, from 0 to 1. Default 1. */
  readonly probability?: number;
  /** How many requests are hit before the fault removes itself. Default: unlimited. */
  readonly count?: number;
  /** How many matching requests pass before the first is hit. Default 0. */
  readonly skip?: number;
  /** Seeds the random numbers behind `probability`, so that a run is reproducible. Default 1. */
  readonly seed?: number;
  /** Default 1,000; at most 60,000. */
  readonly delayMs?: number;
  /** HTTP status of an `error` fault. Default 500. */
  readonly status?: number;
  /** Error message of an `error` fault. */
  readonly message?: string;
  /** Restricts the fault to requests with this label: the name of the first command, or the first word of the SQL. */
  readonly command?: string;
  /** Restricts the fault to Redis requests whose URL names this client, as in `/~isolate-2`. */
  readonly client?: string;
}

export interface Fault extends FaultSpec {
  readonly id: string;
  /** How many requests the fault has hit so far. */
  readonly hits: number;
}
