import type { Call } from "../endpoint.ts";
import { expectedReplyBytes } from "../request/reply-memory.ts";

/** Values from this size on take a node longer than it takes to respond at all. */
const LARGE_BYTES = 64 * 1024;
/** The part of the time left that a request then gives each node at first. It may have waited for memory before. */
const LARGE_PART = 1 / 2;

/**
 * How long a request waits for one of several nodes at first. With large values it is more: nodes that are busy sending them
 * must not be taken for dead, or asked again and again, which would make them slower.
 *
 * @param bytesMax So much may come, although recent replies were small.
 */
export function firstTimeoutMs(call: Call, nodeTimeoutMs: number, bytesMax = 0): number {
  const bytes = Math.max(expectedReplyBytes(call), call.bodyBytes.length, bytesMax);
  if (bytes < LARGE_BYTES) return nodeTimeoutMs;
  return Math.max(nodeTimeoutMs, LARGE_PART * call.deps.attempts.deadline.remainingMs());
}
