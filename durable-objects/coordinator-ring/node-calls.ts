/**
 * @module
 * Calls to nodes that may not respond. Any error other than an UpstreamError is a bug and is rethrown.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";

/** The answer of a node; null if it does not answer. */
export async function answerOf<Reply>(ask: () => Promise<Reply>): Promise<Reply | null> {
  try {
    return await ask();
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return null;
  }
}

/** Why a node does not answer; null if it does. */
export async function faultOf(ask: () => Promise<unknown>): Promise<string | null> {
  try {
    await ask();
    return null;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return error.message;
  }
}
