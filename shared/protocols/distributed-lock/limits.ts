/**
 * @module
 * The limits of one lock space.
 */

/** The longest lease without a heartbeat. */
export const TTL_MS_MAX = 300_000;

/** Maximum number of locks that one request can acquire together. */
export const LOCKS_PER_LEASE_MAX = 8;

/** Maximum number of owners that can hold one lock at the same time. */
export const HOLDERS_MAX = 100;

/** Maximum number of requests that can wait at the same time. */
export const WAITERS_MAX = 10_000;
/**
 * Minimum time for which an ended lease's row is retained, even if the space is full, so that retried releases still
 * find it.
 */
export const ENDED_LEASE_RETENTION_MS = 30_000;
/**
 * Maximum number of locks that are or were recently held. Older locks are evicted, but fencing tokens keep increasing.
 */
export const LOCKS_MAX = 100_000;
/** Maximum number of finished requests that are retained. */
export const REQUESTS_MAX = 1_000_000;
/** Maximum number of resources whose highest fencing token is retained. */
export const RESOURCES_MAX = 100_000;
/** Maximum number of waiting owners that are listed for a lock or in the wait-for graph. */
export const LISTED_WAITERS_MAX = 1_000;

/** Maximum number of retained leases that an operator has force-released. */
export const FORCE_RELEASED_LEASES_MAX = 10_000;

/** How long a retry of a finished request is recognised. */
export const REQUEST_DEDUP_WINDOW_MS = 300_000;

/** How long after its wait has timed out a request can be retried without losing its position in the queue. */
export const QUEUE_POSITION_TTL_MS = 15_000;
/** Maximum number of queue positions that are reserved for retries of timed-out requests. */
export const RESERVED_POSITIONS_MAX = 100_000;
