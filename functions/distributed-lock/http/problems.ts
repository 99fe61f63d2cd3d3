import {
  ENDED_LEASE_RETENTION_MS,
  LOCKS_MAX,
  REQUEST_DEDUP_WINDOW_MS,
  REQUESTS_MAX,
  RESOURCES_MAX,
  WAITERS_MAX,
} from "../../../shared/protocols/distributed-lock/limits.ts";
import { defineProblems, type ProblemDetails } from "../../http/problems/problem.ts";

const MOVE_WARNING =
  'Moving a lock can lower its fencing token: see "Change spaces" in docs/guides/locks.md.';

export const POSSIBLE_NEW_HOLDER: ProblemDetails = {
  detail:
    "Too few nodes responded at first, and another Redlock client may have acquired the lock since then. Check who holds it before you force it again.",
  retryable: false,
};

/** Problem responses specific to locks. */
export const reject = defineProblems({
  // @error held: The lock did not become available within `waitMs`. Retry after `retryAfterMs`, or raise `waitMs`.
  held: {
    status: 423,
    title: "Lock is held",
    detail:
      "Another owner holds this lock: see `holder`, and `lock` if you requested several. Retry after retryAfterMs, or raise waitMs to wait for it. To retry your own request after a lost response, send the same requestId.",
  },
  // @error deadlock: The owners in `cycle` would wait for each other, or an owner requested a lock that it already
  //   holds. Release the owner's locks, then acquire all that it needs in one call.
  deadlock: {
    status: 409,
    title: "Deadlock",
    detail:
      "The owners in `cycle` would wait for each other forever. A cycle of one means that an owner requested a lock that it already holds: locks are not reentrant. Release this owner's locks, then acquire all the locks that it needs in one call.",
  },
  // @error request_finished: The lease that was granted to this `requestId` has ended. Acquire the lock with a new
  //   `requestId`.
  request_finished: {
    status: 409,
    title: "Request already finished",
    detail:
      "The lease granted to this requestId has ended. Use a new requestId to acquire the lock again.",
  },
  // @error not_held: The lease has expired, was released, or belongs to another lock. Stop the work that the lock
  //   protects, then acquire it again.
  not_held: {
    status: 409,
    title: "Lease not held",
    detail:
      "This lease does not hold this lock. It has expired, was released, was ended by an operator, or belongs to another lock. Stop the work that the lock protects, then acquire the lock again.",
  },
  // @error hold_limit: The lease has reached `maxHoldMs` and cannot be renewed. Stop the work, and acquire the lock
  //   again with a higher `maxHoldMs`.
  hold_limit: {
    status: 409,
    title: "Hold limit reached",
    detail:
      "The lease has reached its maxHoldMs and cannot be extended. Stop the work that the lock protects, then acquire the lock again. If the work needs more time, send a higher maxHoldMs.",
  },
  // @error too_few_nodes: Too few Redis nodes are available to form a majority. Retry later, and
  //   [check the nodes](docs/on-call.md#respond-to-an-alert) if it persists.
  too_few_nodes: {
    status: 503,
    title: "Too few nodes",
    detail:
      "A lock needs a majority of its Redis nodes, and too few responded. A lease that is already held stays valid until it expires. Try again later.",
    outcome: "not_applied",
  },
  ambiguous: {
    status: 503,
    title: "Outcome unknown",
    detail:
      "The lease has ended. The response to an earlier attempt was lost, so it is unknown whether that attempt released the lease or the lease had expired before.",
    outcome: "unknown",
  },
  too_many_waiters: {
    status: 429,
    title: "Too many waiting requests",
    detail: `At most ${WAITERS_MAX} requests can wait in one space. Try again later, or spread the locks over more spaces. ${MOVE_WARNING}`,
    outcome: "not_applied",
  },
  // @error too_many_finished_requests: The lock space cannot remember any more recently finished requests. Retry later,
  //   or spread the locks over more spaces.
  too_many_finished_requests: {
    status: 429,
    title: "Too many finished requests",
    detail: `A space remembers at most ${REQUESTS_MAX} finished requests with a requestId, each for ${REQUEST_DEDUP_WINDOW_MS / 60_000} minutes. Try again later, omit the requestId, or spread the locks over more spaces. ${MOVE_WARNING}`,
    outcome: "not_applied",
  },
  // @error too_many_locks: The lock space has reached its limit of recently held locks. Spread the locks over more
  //   spaces.
  too_many_locks: {
    status: 409,
    title: "Too many locks",
    detail: `A space can have at most ${LOCKS_MAX} locks that were held in the last ${ENDED_LEASE_RETENTION_MS / 1_000} seconds. Spread the locks over more spaces. ${MOVE_WARNING}`,
  },
  // @error too_many_resources: The lock space cannot track the fencing tokens of any more resources. Use another space
  //   for additional resources.
  too_many_resources: {
    status: 409,
    title: "Too many resources",
    detail: `A space keeps the highest fencing token of at most ${RESOURCES_MAX} resources, and forgets those that no holder of a lock can have used. Use another space for additional resources.`,
  },
});
