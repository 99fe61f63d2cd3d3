/**
 * @module
 * The limits of one space.
 */

/** The longest lease without a heartbeat. */
export const TTL_MS_MAX = 300_000;

/** Locks that one request can acquire together. */
export const LOCKS_A_LEASE_MAX = 8;

/** Owners that can hold one lock at the same time. */
export const HOLDERS_MAX = 100;

/** Requests that can wait at the same time. */
export const WAITERS_MAX = 10_000;
/** How long the row of a lease is kept after its end when there is no room: until its last repeated release has arrived. */
export const LEASE_KEPT_MS = 30_000;
/** Locks that are held or were held recently. Older ones are forgotten; fencing tokens rise all the same. */
export const LOCKS_MAX = 100_000;
/** Finished requests that are remembered. */
export const REQUESTS_MAX = 1_000_000;
/** Resources whose highest fencing token is kept. */
export const RESOURCES_MAX = 100_000;
/** Waiting owners that are listed for a lock or in the graph. */
export const LISTED_MAX = 1_000;

/** Leases ended by operators that are remembered. */
export const FORCED_MAX = 10_000;

/** For how long a finished request is recognised when it is repeated. */
export const REMEMBERED_MS = 300_000;

/** For how long a request whose wait has ended can be repeated without losing its place in line. */
export const PLACE_KEPT_MS = 15_000;
/** Such requests that are remembered. */
export const PLACES_MAX = 100_000;
