/**
 * @module
 * Calls to nodes that may not respond. Any error other than an UpstreamError is a bug and is rethrown.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";

/** Returns the result of a call to a node, or null if the node fails to respond. */
export async function orNull<Result>(call: () => Promise<Result>): Promise<Result | null> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return null;
  }
}

/** Returns the error message of a failed call to a node, or null if the call succeeds. */
export async function failureMessage(call: () => Promise<unknown>): Promise<string | null> {
  try {
    await call();
    return null;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return error.message;
  }
}
