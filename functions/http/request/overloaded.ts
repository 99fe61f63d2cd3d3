import { BrandedError } from "../../../shared/kernel/isolate-wide.ts";

/** Thrown when large requests and responses have used up the memory budget. The rejected request had no effect. */
export class Overloaded extends BrandedError {
  protected static override readonly brand = "Overloaded@1";
  override readonly name = "Overloaded";
}
