import { RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import {
  DEDUP_WINDOW_MS,
  FENCED_SPACES_MAX,
  OPS_MAX,
} from "../../../shared/protocols/records/write-conditions.ts";
import type { Retention } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";
import { defineProblems } from "../problems/problem.ts";

/** The problems that all key-value patterns share. */
export const rejectKey = defineProblems({
  // @error not_found: The key or item does not exist in this tenant, or has expired. Check the key and the tenant, or
  //   write it first.
  not_found: {
    status: 404,
    title: "No such key",
    detail: "Nothing is stored under this key.",
  },
  // @error bad_cursor: The cursor is malformed, or belongs to another list. Send it unchanged with the same query, or
  //   start again without it.
  bad_cursor: {
    status: 400,
    title: "Bad cursor",
    detail:
      "Send the cursor exactly as you received it, with the same prefix, or leave it out to start at the beginning.",
    errors: [{ at: "query.cursor", message: "is not a cursor of this list" }],
  },
  // @error too_many_fences: The key already tracks the fencing tokens of as many spaces as it can. Guard it with a lock
  //   in one of those spaces, or use another key.
  too_many_fences: {
    status: 409,
    title: "Too many lock spaces for one key",
    detail: `This key was already written under locks of ${FENCED_SPACES_MAX} other spaces, which is the maximum. Guard it with a lock in one of those spaces, or use another key.`,
  },
  // @error too_many_ops: One key, item or store received too many writes in a short time. Spread the writes over more
  //   of them, and [check `outcome`](docs/guides/errors.md#find-out-whether-a-write-took-effect) before you retry.
  too_many_ops: {
    status: 503,
    title: "Too many writes to one key",
    detail: `A key accepts at most ${OPS_MAX} writes within one deadline. Spread the writes over more keys, or send a shorter Kv-Deadline-Ms.`,
    outcome: "not_applied",
  },
  // @error retry_too_late: An attempt's outcome is unknown, and the key or store is too busy to remember whether it was
  //   applied. The retry wrote nothing. Read the current state before you write again.
  retry_too_late: {
    status: 409,
    title: "Too late to retry",
    detail:
      "An earlier attempt of this write may have taken effect, but there have been too many other writes to tell. It was not repeated. Read the key before you write again.",
    outcome: "unknown",
  },
  // @error ambiguous: An attempt's response was lost and the data has changed since, so the write may or may not have
  //   taken effect. Read the current state before you write again.
  ambiguous: {
    status: 503,
    title: "Outcome unknown",
    detail:
      "The response to an earlier attempt of this write was lost, and the key has changed since then. Read the key to see whether this write took effect.",
    outcome: "unknown",
  },
});

/**
 * Builds the members of a rejection that settle the outcome for a caller whose earlier attempt got no response. They
 * confirm that no request with this Idempotency-Key was applied in the last minute or, on a busy key, in the last
 * `remembersMs`.
 */
export function proofOfNoWrite(
  call: Pick<Call, "header">,
  { mayHaveForgotten, remembersMs = 0 }: Retention,
): { readonly neverApplied?: true; readonly remembersMs?: number } {
  if (call.header("Idempotency-Key") === undefined) return {};
  if (!mayHaveForgotten) return { neverApplied: true };
  // The span was measured by one clock, but another may have timed the writes, as before a failover.
  const certainMs = Math.floor(Math.min(remembersMs, DEDUP_WINDOW_MS) - RESULT_MARGIN_MS);
  return { remembersMs: Math.max(0, certainMs) };
}
