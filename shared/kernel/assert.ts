/** Throws on a state that only a bug can produce. Callers respond with a 500 and never retry. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

class AssertionError extends Error {
  override readonly name = "AssertionError";
}
