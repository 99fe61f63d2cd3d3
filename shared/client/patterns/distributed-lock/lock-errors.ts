/** @module The errors of a lock that was lost or not granted. */
import { BrandedError } from "../../../kernel/isolate-wide.ts";
import { KvError, type Problem } from "../../problem.ts";

/** The reason of the aborted signal: the lease expired, was force-released, or reached `maxHoldMs`. */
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
