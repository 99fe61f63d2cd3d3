import { BrandedError } from "../../kernel/isolate-wide.ts";

/**
 * Throw it from a message handler when no retry can help. The message becomes a dead letter at once.
 *
 * @example
 * if (!user) throw new PermanentError(`User ${payload.userId} does not exist.`);
 */
export class PermanentError extends BrandedError {
  protected static override readonly brand: string = "PermanentError@1";
  override readonly name: string = "PermanentError";
}
