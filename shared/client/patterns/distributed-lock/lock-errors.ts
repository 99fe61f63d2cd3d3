/** @module The errors of a lock that was lost or not granted. */
import { BrandedError } from "../../../kernel/isolate-wide.ts";
import { KvError, type Problem } from "../../problem.ts";

/**
 * The lease expired, was force-released, or reached `maxHoldMs` during the work. It is the reason of `held.signal`, and
 * `lock` throws it instead of returning. What the work has done is not undone.
 */
export class LockLost extends BrandedError {
  protected static override readonly brand = "LockLost@1";
  override readonly name = "LockLost";
}

/** The `KvError` of a lock that was not granted. `code` says why (`held`, `deadlock`, `bad_name`, …). */
export class LockRefused extends KvError {
  protected static override readonly brand = "LockRefused@1";
  override readonly name = "LockRefused";

  constructor(code: string, detail = "", problem?: Partial<Problem>) {
    super({ status: 0, retryable: false, ...problem, code, detail });
  }
}
