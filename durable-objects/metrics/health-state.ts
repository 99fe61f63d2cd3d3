/**
 * @module
 * The hub's view of the deployment's health, and the schedule for probing the stores.
 *
 * Invariants:
 * 1. Each probe of the stores is assigned to one caller: a stats request at most every `STATS_INTERVAL_MS`, and a marker
 *    check at most every `MARKER_CHECK_INTERVAL_MS`. In addition, a group that may be stalled (`stalled-groups.ts`) gets one probe of
 *    its topic, or a few if a delayed message is overdue.
 *    Probes for dead letters have their own schedule (`dead-letter-groups.ts`).
 * 2. A resource is probed only if it was used since its last probe, so monitoring an idle deployment sends no commands.
 * 3. The main Redis counts as flushed if its marker key has disappeared. The marker never expires.
 * 4. A group is watched until it is deleted. If a bound keeps one from being watched, the snapshot says so, and for
 *    the next hour inactive groups are probed, so that those that no longer exist make room.
 */

import {
  type Gauge,
  type HealthQuery,
  type HealthSignal,
  type HealthSnapshot,
  isIdleSignal,
  type Report,
  type ResourceName,
  type StatsRequest,
  WATCHED_MAX,
} from "../../shared/protocols/metrics/health-signals.ts";
import { TenantMap } from "../../shared/protocols/metrics/tenant-map.ts";
import type { CounterBatch } from "../../shared/protocols/metrics/totals.ts";
import {
  listWatched,
  noteActivity,
  recordProbe,
  type WatchedGroups,
} from "./dead-letter-groups.ts";
import { addFailures, listFailing, type Streaks } from "./failing-operations.ts";
import {
  applySignal,
  listBlocking,
  listPauseGauges,
  listPossiblyStalled,
  listStalled,
  pruneDueTimes,
  type TrackedTopics,
  takePossiblyStalledTopics,
  takeUnverifiedTopics,
} from "./stalled-groups.ts";
import { noteOutbox, type StalledLanes, withStalledOutboxes } from "./stalled-outboxes.ts";

const STATS_INTERVAL_MS = 5 * 60_000;
/** Less than a minute, so that a health check that runs every minute reads the marker each time. */
const MARKER_CHECK_INTERVAL_MS = 50_000;
/**
 * Maximum number of topics, and of stores, in one stats request. The rest wait for the next request, because the Free
 * plan allows only 50 subrequests.
 */
const STATS_TARGETS_MAX = 10;
/**
 * Maximum number of topics, and of stores, that await a stats request. Also limits the number of resources whose gauges
 * are retained.
 */
const RESOURCES_MAX = 200;
/** A lost signal is reported for this long, and afterwards for as long as its tenant has no room for another group. */
const UNWATCHED_NOTICE_MS = 60 * 60_000;

/**
 * The prefix of the operation names of health checks and scrapes, which count neither as usage nor as failing requests.
 */
const SERVICE_PREFIX = "service.";

interface State extends TrackedTopics {
  readonly streaks: Streaks;
  readonly stalledLanes: StalledLanes;
  readonly watched: WatchedGroups;
  readonly gauges: Map<string, readonly Gauge[]>;
  /** The patterns, topics and stores that were used since their last stats request, oldest first. */
  readonly patterns: Set<string>;
  readonly topics: Set<ResourceName>;
  readonly stores: Set<ResourceName>;
  surveyAtMs: number;
  /** The marker key that is known to have existed in the main Redis. */
  marker: string | null;
  markerAtMs: number;
  isUsedSinceMarker: boolean;
  isEmptied: boolean;
  /** The last signal that was lost for lack of room. */
  unwatched?: { readonly of: ResourceName; readonly atMs: number };
}

type Serialized<Value> = Value extends Iterable<infer Item> & object ? readonly Item[] : Value;

export type StoredHealthState = { readonly [Name in keyof State]?: Serialized<State[Name]> };

export class HealthState {
  readonly #state: State;

  constructor(stored: StoredHealthState = {}) {
    this.#state = {
      surveyAtMs: 0,
      marker: null,
      markerAtMs: 0,
      isUsedSinceMarker: false,
      isEmptied: false,
      ...stored,
      streaks: new Map(stored.streaks),
      stalledLanes: new Map(stored.stalledLanes),
      groups: new TenantMap(stored.groups),
      lastDue: new TenantMap(stored.lastDue),
      watched: new TenantMap(stored.watched),
      gauges: new Map(stored.gauges),
      patterns: new Set(stored.patterns),
      topics: new Set(stored.topics),
      stores: new Set(stored.stores),
    };
  }

  get stored(): StoredHealthState {
    const { streaks, groups, lastDue, watched, gauges, patterns, topics, stores } = this.#state;
    const maps = {
      streaks: [...streaks],
      stalledLanes: [...this.#state.stalledLanes],
      groups: [...groups],
      lastDue: [...lastDue],
      watched: [...watched],
      gauges: [...gauges],
    };
    const sets = { patterns: [...patterns], topics: [...topics], stores: [...stores] };
    return { ...this.#state, ...maps, ...sets };
  }

  add({ delta, signs = [] }: Omit<CounterBatch, "sequence">, nowMs: number): void {
    const state = this.#state;
    for (const [operation, counters] of Object.entries(delta)) {
      if (operation.startsWith(SERVICE_PREFIX)) continue;
      addFailures(state.streaks, operation, counters, nowMs);
      const { requests = 0 }: { readonly requests?: number } = counters;
      if (requests === 0) continue;
      state.patterns.add(operation.split(".")[0] ?? "");
      state.isUsedSinceMarker = true;
    }
    for (const signal of signs) {
      if (signal.kind === "outbox") {
        noteOutbox(state.stalledLanes, signal, nowMs);
        continue;
      }
      this.#apply(signal, nowMs);
      const usedResources = signal.kind === "store" ? state.stores : state.topics;
      const isUse = !isIdleSignal(signal);
      if (isUse && usedResources.size < RESOURCES_MAX) usedResources.add(signal.of);
    }
  }

  evaluate({ marker, showsGauges }: HealthQuery, nowMs: number): HealthSnapshot {
    const state = this.#state;
    pruneDueTimes(state, nowMs);
    const stopped = listStalled(state.groups, nowMs);
    const isEmptied = state.isEmptied && marker === state.marker;
    const stalledTopics = stopped.map(({ of }) => of);
    const dueStatsRequest =
      showsGauges || stalledTopics.length > 0
        ? this.#assignStatsRequest(stalledTopics, nowMs)
        : null;
    const survey = dueStatsRequest ?? this.#statsRequestForSuspects(nowMs);
    const { deadLetters, isBehind } = listWatched(state.watched, nowMs);
    return {
      failing: withStalledOutboxes(listFailing(state.streaks, nowMs), state.stalledLanes, nowMs),
      stopped,
      blocking: listBlocking(state.groups, nowMs),
      isEmptied,
      gauges: showsGauges ? [...state.gauges.values(), listPauseGauges(state.groups)].flat() : [],
      marker: marker === null ? null : this.#assignMarkerCheck(marker, isEmptied, nowMs),
      survey,
      deadLetters,
      unwatched: this.#findUnwatched(nowMs),
      isBehind: isBehind || listPossiblyStalled(state, nowMs).length > STATS_TARGETS_MAX,
    };
  }

  report({ marker, gauges = {}, signs = [], deadLetters = [] }: Report, nowMs: number): void {
    const state = this.#state;
    if (marker !== undefined) [state.marker, state.isEmptied] = [marker.key, !marker.isThere];
    for (const signal of signs) this.#apply(signal, nowMs);
    for (const probed of deadLetters) recordProbe(state.watched, probed, nowMs);
    for (const [resource, values] of Object.entries(gauges)) {
      state.gauges.delete(resource);
      if (values.length > 0) state.gauges.set(resource, values);
      const [oldest = ""] = state.gauges.keys();
      if (state.gauges.size > RESOURCES_MAX) state.gauges.delete(oldest);
    }
  }

  #apply(signal: HealthSignal, nowMs: number): void {
    const state = this.#state;
    const isTracked = applySignal(state, signal, nowMs);
    const isWatched = noteActivity(state.watched, signal, nowMs);
    if (!isTracked || !isWatched) state.unwatched = { of: signal.of, atMs: nowMs };
  }

  #findUnwatched(nowMs: number): ResourceName | undefined {
    const { unwatched, groups } = this.#state;
    if (unwatched === undefined) return undefined;
    const isFull = !groups.hasRoomFor(unwatched.of, WATCHED_MAX);
    return isFull || this.#hasJustLostSignal(nowMs) ? unwatched.of : undefined;
  }

  #hasJustLostSignal(nowMs: number): boolean {
    const { unwatched } = this.#state;
    return unwatched !== undefined && nowMs - unwatched.atMs < UNWATCHED_NOTICE_MS;
  }

  #assignMarkerCheck(key: string, isEmptied: boolean, nowMs: number): HealthSnapshot["marker"] {
    const state = this.#state;
    if (nowMs - state.markerAtMs < MARKER_CHECK_INTERVAL_MS) return null;
    if (!state.isUsedSinceMarker && !isEmptied) return null;
    [state.markerAtMs, state.isUsedSinceMarker] = [nowMs, false];
    return key === state.marker ? "read" : "set";
  }

  /**
   * Assigns a stats request, or returns null if none is due.
   *
   * @param stalledTopics topics with a stalled group. They are probed again, so that a lost activity report cannot leave an
   * alert firing
   */
  #assignStatsRequest(stalledTopics: readonly ResourceName[], nowMs: number): StatsRequest | null {
    const state = this.#state;
    if (nowMs - state.surveyAtMs < STATS_INTERVAL_MS) return null;
    const patterns = [...state.patterns];
    const topics = [...new Set([...stalledTopics, ...state.topics])].slice(0, STATS_TARGETS_MAX);
    const stores = [...state.stores].slice(0, STATS_TARGETS_MAX);
    if (patterns.length + topics.length + stores.length === 0) return null;
    state.surveyAtMs = nowMs;
    state.patterns.clear();
    for (const topic of topics) state.topics.delete(topic);
    for (const store of stores) state.stores.delete(store);
    return { patterns, topics: this.#withGroups(topics), stores };
  }

  #statsRequestForSuspects(nowMs: number): StatsRequest | null {
    const state = this.#state;
    let topics = takePossiblyStalledTopics(state, STATS_TARGETS_MAX, nowMs);
    if (topics.length === 0 && this.#hasJustLostSignal(nowMs)) {
      topics = takeUnverifiedTopics(state.groups, STATS_TARGETS_MAX, nowMs);
    }
    if (topics.length === 0) return null;
    return { patterns: [], topics: this.#withGroups(topics), stores: [] };
  }

  #withGroups(topics: readonly ResourceName[]): StatsRequest["topics"] {
    const trackedGroups = [...this.#state.groups.values()];
    const listGroups = (topic: ResourceName) =>
      trackedGroups.flatMap(({ of, group }) => (of === topic ? [group] : []));
    return topics.map((of) => ({ of, groups: listGroups(of) }));
  }
}
