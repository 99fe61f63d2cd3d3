/**
 * @module
 * Deduplicates a Durable Object read that parallel calls all need, such as loading a map in a cold isolate.
 */
import { shareInTick } from "../../shared/kernel/batching/tick.ts";
import { TimedOut, within } from "../../shared/kernel/time.ts";
import { type ObjectCallScope, toFailure } from "./durable-object-call.ts";

/**
 * Returns a function that runs a single `read` for all callers that pass the same key in one tick. It uses the `read`
 * of the caller with the latest deadline, and each caller waits only until its own deadline.
 */
export function sharedObjectRead<Reply>(): (
  scope: Pick<ObjectCallScope, "deadline" | "after">,
  key: string,
  read: () => Promise<Reply>,
) => Promise<Reply> {
  const share = shareInTick<Reply>();
  return async ({ deadline, after }, key, read) => {
    try {
      return await within(after, deadline.remainingMs(), share(key, read, deadline.expiresAtMs));
    } catch (error) {
      throw error instanceof TimedOut ? toFailure(error, "not_applied") : error;
    }
  };
}
