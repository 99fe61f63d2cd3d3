import { DEADLINE, DEADLINE_MS_MAX } from "../request/headers.ts";

/**
 * Adds the longest deadline, because a stalled machine can miss the default one. A test of deadlines sets its own.
 */
export function withLongDeadline(given?: HeadersInit): Headers {
  const headers = new Headers(given);
  if (!headers.has(DEADLINE.name)) headers.set(DEADLINE.name, `${DEADLINE_MS_MAX}`);
  return headers;
}
