import type { Call } from "../endpoint.ts";
import { expectedReplyBytes } from "../request/reply-memory.ts";

/** From this size on, transferring a value takes longer than a node's base latency. */
const LARGE_VALUE_BYTES = 64 * 1024;
/**
 * The fraction of the remaining time that each node initially gets for a large value. The request may already have
 * spent time waiting for memory.
 */
const LARGE_VALUE_TIME_FRACTION = 1 / 2;

/**
 * Returns the initial timeout for a call to one of several nodes. It is longer for large values, so that a node that is
 * busy sending one is not presumed dead or slowed down further by retries.
 *
 * @param bytesMax the size that the reply may reach, even if recent replies were small
 */
export function firstTimeoutMs(call: Call, nodeTimeoutMs: number, bytesMax = 0): number {
  const bytes = Math.max(expectedReplyBytes(call), call.bodySizeBytes, bytesMax);
  if (bytes < LARGE_VALUE_BYTES) return nodeTimeoutMs;
  return Math.max(
    nodeTimeoutMs,
    LARGE_VALUE_TIME_FRACTION * call.deps.attempts.deadline.remainingMs(),
  );
}
