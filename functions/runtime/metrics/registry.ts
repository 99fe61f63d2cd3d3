/**
 * @module
 * The counts that an isolate has collected since its last delivery. Counting happens in memory, and adds no store call,
 * promise or timer to a request.
 *
 * Invariants:
 * 1. Each count is returned by exactly one `drain`.
 * 2. Names come only from declarations and constants. Their number is capped anyway.
 */

import {
  FAILURE_COUNTER,
  type HealthSignal,
  OWN_CALL_COUNTER,
  OWN_FAILURE_COUNTER,
  SHORT_TIMEOUT_COUNTER,
} from "../../../shared/protocols/metrics/health-signals.ts";
import { TenantMap } from "../../../shared/protocols/metrics/tenant-map.ts";
import {
  addCounters,
  type Counters,
  OVERFLOW_LABEL,
  SUBJECTS_MAX,
  type Totals,
} from "../../../shared/protocols/metrics/totals.ts";

/** Upper bounds of the latency histogram in seconds; the rest is `+Inf`. */
export const LATENCY_BOUNDS_S = [
  0.0005, 0.001, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.015, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5,
  10,
] as const;

/** The operation name for a request that matched no endpoint. */
export const UNMATCHED = "unmatched";

/** The maximum number of distinct health signals between two deliveries. The hub is told if further ones are dropped. */
const SIGNALS_MAX = 3_000;
/** Consumers repeat their signals, so they must leave room for the others, such as a send to a group that has stopped. */
const CONSUMER_SIGNALS_MAX = 2_000;

export interface CountedReply {
  readonly status: number;
  /** The problem code, or null on success. */
  readonly code: string | null;
  readonly durationMs: number;
  /** The number of sequential round trips to stores. `requests` is the total number of requests to them. */
  readonly trips: number;
  readonly requests: number;
}

export type BackgroundOutcome = "done" | "failed";

export interface MetricsRegistry {
  countReply(operation: string, reply: CountedReply): void;
  /** Counts a background or scheduled task, and the store requests that it made. */
  countBackground(operation: string, outcome: BackgroundOutcome, requests: number): void;
  /** Counts a pattern-specific event, such as a cache hit. */
  countEvent(subject: string, event: string, times?: number): void;
  /** Counts a request that failed through a fault of the service (`failure-cause.ts`). */
  countFailure(operation: string, cause: string): void;
  /** Counts a timeout that was too short to prove `cause`, so that the health check probes the store. */
  countShortTimeout(operation: string, cause: string): void;
  /** Counts a call that the Worker itself made. `cause` is null unless it failed. */
  countOwnCall(operation: string, cause: string | null): void;
  /** Records a health signal, replacing any earlier signal of the same kind and source. */
  note(sign: HealthSignal): void;
  /** Returns and clears the health signals, in the order in which they were last recorded. */
  drainSigns(): HealthSignal[];
  /** Returns and clears the counts. Returns null if there are none. */
  drain(): Totals | null;
}

interface Tally {
  readonly statuses: Map<number, number>;
  readonly codes: Map<string, number>;
  readonly buckets: number[];
  readonly others: Map<string, number>;
  durationMs: number;
  trips: number;
  requests: number;
}

export function metricsRegistry(): MetricsRegistry {
  let tallies = new Map<string, Tally>();
  const signs = new TenantMap<HealthSignal>();
  let dropped: HealthSignal[] = [];

  const getTally = (subject: string): Tally => {
    const existing = tallies.get(subject);
    if (existing !== undefined) return existing;
    const name = tallies.size < SUBJECTS_MAX ? subject : OVERFLOW_LABEL;
    const tally = tallies.get(name) ?? emptyTally();
    tallies.set(name, tally);
    return tally;
  };

  return {
    countReply(operation, { status, code, durationMs, trips, requests }) {
      const tally = getTally(operation);
      increment(tally.statuses, status, 1);
      if (code !== null) increment(tally.codes, code, 1);
      const bucket = findBucket(durationMs / 1000);
      tally.buckets[bucket] = (tally.buckets[bucket] ?? 0) + 1;
      tally.durationMs += durationMs;
      tally.trips += trips;
      tally.requests += requests;
    },
    countBackground(operation, outcome, requests) {
      const { others } = getTally(operation);
      increment(others, `background:${outcome}`, 1);
      increment(others, "backgroundRequests", requests);
    },
    countEvent(subject, event, times = 1) {
      increment(getTally(subject).others, `event:${event}`, times);
    },
    countFailure(operation, cause) {
      increment(getTally(operation).others, `${FAILURE_COUNTER}:${cause}`, 1);
    },
    countShortTimeout(operation, cause) {
      increment(getTally(operation).others, `${SHORT_TIMEOUT_COUNTER}:${cause}`, 1);
    },
    countOwnCall(operation, cause) {
      const { others } = getTally(operation);
      increment(others, OWN_CALL_COUNTER, 1);
      if (cause !== null) increment(others, `${OWN_FAILURE_COUNTER}:${cause}`, 1);
    },
    note(sign) {
      const group = "group" in sign ? sign.group : "";
      const name = `${sign.of} ${sign.kind} ${sign.kind === "outbox" ? sign.laneId : group}`;
      const sizeMax = group && !isOneOff(sign) ? CONSUMER_SIGNALS_MAX : SIGNALS_MAX;
      const isAdmitted = signs.admit(name, mergeSignals(signs.get(name), sign), sizeMax);
      if (!isAdmitted && sign.kind !== "store") dropped = [{ kind: "dropped", of: sign.of }];
    },
    drainSigns() {
      const drained = [...signs.values(), ...dropped];
      signs.clear();
      dropped = [];
      return drained;
    },
    drain() {
      if (tallies.size === 0) return null;
      const delta: Record<string, Counters> = {};
      for (const [subject, tally] of tallies) delta[subject] = toCounters(tally);
      tallies = new Map();
      return delta;
    },
  };
}

/** Whether no later poll would repeat this signal about a group. */
function isOneOff(signal: HealthSignal): boolean {
  if (signal.kind === "dead_letters") return signal.newLetter === "certain";
  return signal.kind === "gone" || (signal.kind === "paused" && !signal.isFromPoll);
}

/** The later signal wins, but keeps what the hub must not miss of the earlier one. */
function mergeSignals(earlier: HealthSignal | undefined, later: HealthSignal): HealthSignal {
  if (earlier?.kind === "dead_letters" && earlier.newLetter && !isOneOff(later)) return earlier;
  if (earlier?.kind === "paused" && later.kind === "paused" && earlier.seenAtMs > later.seenAtMs)
    return earlier;
  if (earlier?.kind === "read" && later.kind === "read" && earlier.isBusy)
    return { ...later, isBusy: true };
  if (earlier?.kind !== "delayed" || later.kind !== "delayed") return later;
  const dueAtMs = Math.min(earlier.dueAtMs, later.dueAtMs);
  return { ...later, dueAtMs, lastDueAtMs: Math.max(earlier.lastDueAtMs, later.lastDueAtMs) };
}

function emptyTally(): Tally {
  return {
    statuses: new Map(),
    codes: new Map(),
    buckets: new Array<number>(LATENCY_BOUNDS_S.length + 1).fill(0),
    others: new Map(),
    durationMs: 0,
    trips: 0,
    requests: 0,
  };
}

function increment<Key>(counts: Map<Key, number>, key: Key, by: number): void {
  counts.set(key, (counts.get(key) ?? 0) + by);
}

function findBucket(seconds: number): number {
  let bucket = 0;
  for (const bound of LATENCY_BOUNDS_S) {
    if (seconds <= bound) break;
    bucket += 1;
  }
  return bucket;
}

/** The counters that every operation has come first, so that the cap on the number of counters never drops them. */
function toCounters(tally: Tally): Counters {
  const counters: Record<string, number> = {};
  if (tally.statuses.size > 0) {
    Object.assign(counters, {
      durationMs: Math.round(tally.durationMs * 10) / 10,
      trips: tally.trips,
      requests: tally.requests,
    });
    tally.buckets.forEach((count, bucket) => {
      if (count > 0) counters[`le:${LATENCY_BOUNDS_S[bucket] ?? "+Inf"}`] = count;
    });
  }
  for (const [status, count] of tally.statuses) counters[`status:${status}`] = count;
  for (const [code, count] of tally.codes) counters[`code:${code}`] = count;
  for (const [name, count] of tally.others) counters[name] = count;
  return addCounters({}, counters);
}
