/**
 * @module
 * What an operation answers instead of its data.
 */
import { BrandedError } from "../kernel/isolate-wide.ts";
import { argumentDetail } from "./methods/argument-errors.ts";

export interface Problem<Code extends string = string> {
  /** Stable: branch on it. A newer service may answer further codes. */
  readonly code: Code;
  /** What is wrong, and what to do. */
  readonly detail: string;
  /** HTTP status; 0 if there was no answer. */
  readonly status: number;
  /** Whether the same request may succeed later. */
  readonly retryable: boolean;
  /**
   * Of a failed write: whether it took effect. Without it, the request was refused before anything changed.
   * After `unknown`, send the same request again with `idempotencyKey`, if there is one.
   */
  readonly outcome?: "not_applied" | "applied" | "unknown";
  /** The key under which the request was sent. One that the client has made counts for a minute. */
  readonly idempotencyKey?: string;
  readonly retryAfterMs?: number;
  /** Which parts of the request are wrong. */
  readonly errors?: readonly { readonly at: string; readonly message: string }[];
  /** Of `held`: who has the lock, and the place in line. */
  readonly holder?: string | null;
  readonly position?: number;
  /** Of `deadlock`: the owners who would wait for each other. */
  readonly cycle?: readonly {
    readonly owner: string;
    readonly holds: string;
    readonly waitsFor: string;
  }[];
  /** Of `precondition_failed` in a batch: the first key whose condition does not hold. */
  readonly key?: string;
  /** Of `stale_fence`: the highest fencing token that was used. */
  readonly highest?: number;
  /** Of `not_configured`: the secret or variable that is not set, if that is the cause. */
  readonly missingSetting?: string;
}

/** Problems that the client finds itself. */
export type ClientCode = "bad_path" | "no_answer" | "not_the_service";

/** What the objects throw when a call was refused or has failed. It has the fields of its problem. */
export class KvError extends BrandedError {
  protected static override readonly brand: string = "KvError@1";
  override readonly name: string = "KvError";
  declare readonly code: string;
  declare readonly detail: string;
  declare readonly status: number;
  declare readonly retryable: boolean;
  /** Of a failed write. After `unknown`, make the same call with `idempotencyKey`: it counts once. */
  declare readonly outcome?: Problem["outcome"];
  declare readonly idempotencyKey?: string;
  declare readonly retryAfterMs?: number;
  declare readonly errors?: Problem["errors"];
  /** All that the service has told, such as the `holder` of a lock. */
  declare readonly problem: Problem;

  constructor(problem: Problem) {
    const detail = argumentDetail(problem);
    super(`${problem.code}: ${detail}`);
    Object.assign(this, problem, { detail, problem });
  }
}

/** The `KvError` of `consume`, `cached` and `forget`. */
export class Refused extends KvError {
  protected static override readonly brand = "Refused@1";
  override readonly name = "Refused";
}
