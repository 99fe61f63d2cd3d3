/**
 * @module
 * Calls to nodes that may not respond. Any error other than an UpstreamError is a bug and is rethrown.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";

/** Returns the result of a call to a node, or null if the node fails to respond. */
export async function answerOf<Reply>(ask: () => Promise<Reply>): Promise<Reply | null> {
  try {
    return await ask();
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return null;
  }
}

/** Returns the error message of a failed call to a node, or null if the call succeeds. */
export async function faultOf(ask: () => Promise<unknown>): Promise<string | null> {
  try {
    await ask();
    return null;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return error.message;
  }
}
