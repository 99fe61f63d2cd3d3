import { BrandedError } from "../../../shared/kernel/isolate-wide.ts";

/** Requests with large bodies or replies use all memory that they may have. Nothing of this one was done. */
export class Overloaded extends BrandedError {
  protected static override readonly brand = "Overloaded@1";
  override readonly name = "Overloaded";
}
