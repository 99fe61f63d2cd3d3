/**
 * @module
 * The times and limits of the client. This file imports nothing: only then does a bundler put the numbers in place of their names.
 */

// A call

/** Of a call, with its repeats, if nobody says otherwise. */
export const DEADLINE_MS = 10_000;
/** Every pattern remembers an idempotency key for a minute. By then, no copy may be on its way. */
export const DEADLINE_MS_MAX = 50_000;
export const ATTEMPTS_MAX = 6;
/** Each further attempt gets twice the time, so that a slow service can answer. */
export const ATTEMPT_MS_FIRST = 2_500;
/** The extra time for sending so many characters: a second per megabyte, and none for ordinary requests. */
export const uploadMs = (characters: number): number => 100 * Math.floor(characters / 100_000);
/** The service takes no longer `Kv-Deadline-Ms`. */
export const SERVICE_MS_MAX = 10_000;
/** What the way to the service and back takes of an attempt: so much, and at most a quarter of it. */
export const TRAVEL_MS = 250;
/** Of one header. Servers reject much longer ones, or close the connection, before the service sees them. */
export const HEADER_CHARACTERS_MAX = 16_384;

// Locks

export const LEASE_MS = 10_000;
/** The longest wait that the service allows. After it, the same request keeps its place in line. */
export const LOCK_WAIT_MS = 30_000;
/** How long to wait for an answer, beyond the wait in line. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** Of requests in a row, in a wait that has a limit. */
export const FAILURES_MAX = 6;
/** A heartbeat is sent after a third of the remaining lease, so two may be lost. */
export const BEATS_A_LEASE = 3;
export const BEAT_MS_MIN = 20;
/** A heartbeat times out no sooner than after this many of the last round trip. */
export const ROUND_TRIPS_PER_BEAT = 2;
/** How long an answer may take although the lease may have ended: to a release, and to a heartbeat that comes late. */
export const ANSWER_MS_MIN = 1_000;

// Consumers

/** So many receipts fit into one request. */
export const PARALLEL_MAX = 100;
export const RETRY_MS = 1_000;
/** The longest wait that the service allows. */
export const POLL_WAIT_MS = 20_000;
/**
 * How long a poll goes on after a stop. By then it has got the messages that there were. After that it is waiting, and the
 * service notices that nobody does any more.
 */
export const SERVED_MS = 250;
/** The longest delay that the service allows. */
export const RETRY_MS_MAX = 3_600_000;
/** So one extension may fail, also if it hangs: the next one begins in time. */
export const EXTENSIONS_A_TIME = 3;

// The cache

export const CACHED_MS = 60_000;
/** The longest TTL that the service allows: 366 days. */
export const CACHED_MS_MAX = 31_622_400_000;
/** One request takes no more. */
export const FORGOTTEN_MAX = 1_000;
/** What an isolate keeps in memory for reads with `maxStaleMs`. */
export const LOCAL_BYTES_MAX: number = 8 * 1024 * 1024;
export const LOCAL_COPIES_MAX = 5_000;

// Methods

/** After a deletion, an old isolate may have stored its own definition first. */
export const TRUSTED_MS = 60_000;
/** The longest that refreshing a definition delays a call, and the pause after a refresh that failed. */
export const REFRESH_MS = 1_000;
export const REFRESH_RETRY_MS = 10_000;
export const STORED_MAX = 1_000;
/** How long a fail-open limiter waits for the service, beyond the time that its calls usually take. */
export const OPEN_MS = 1_000;
export const UPDATES_MAX = 50;
/** By so much the longest pause of `update` grows with each attempt. */
export const PAUSE_MS = 10;
/** Far from the store, its longest pause is as long as this many reads, which is about two attempts, up to the maximum. */
export const UPDATE_PAUSE_READS = 6;
export const UPDATE_PAUSE_MS_MAX = 2_000;
/** The longest wait for a change that the service allows. */
export const WATCH_WAIT_MS = 50_000;
/** Between two waits: a key that changes all the time is read ten times a second. */
export const WATCH_PAUSE_MS = 100;
