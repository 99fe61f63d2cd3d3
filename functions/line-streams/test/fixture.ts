/**
 * @module
 * The test isolate with the caches of streams. Waiting polls share a `WaitingPolls`, as they do in the Durable Object.
 */

import { WaitingPolls } from "../../../durable-objects/line-streams/waiting-polls.ts";
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { type After, after as realAfter, sleep } from "../../../shared/kernel/time.ts";
import type { Group } from "../../../shared/protocols/line-streams/group-config.ts";
import { type TopicKeys, topicKeys } from "../../../shared/protocols/line-streams/keys.ts";
import type { Topic } from "../../../shared/protocols/line-streams/topic-config.ts";
import type { Monitor } from "../../../shared/protocols/waiting/monitor.ts";
import {
  createIsolate,
  type Isolate,
  type IsolateDatabase,
  type IsolateOptions,
} from "../../runtime/test/isolate.ts";
import {
  GROUP_CACHE,
  IDLE_CACHE,
  type IdleState,
  type StreamsContext,
  TOPIC_CACHE,
} from "../context.ts";

export interface Fixture extends Isolate<StreamsContext> {
  keys(topic: string): TopicKeys;
  /** Another isolate of the same deployment, with empty caches and the same waiting polls. */
  newIsolate(): Fixture;
  /** Drops all waiters, as an eviction of the object does. */
  forgetWaiters(): void;
  /** Waits for all background work. */
  settled(): Promise<void>;
}

export interface FixtureOptions extends IsolateOptions {
  /** The timers of waiting polls. */
  readonly after?: After;
  readonly rooms?: Rooms;
  /** A planted bug: a waiter is registered only when it begins to wait. */
  readonly registersLate?: boolean;
}

/** Timers for waiting polls that never fire: such a poll ends by a wake-up, or not at all. */
export const TIMERS_THAT_NEVER_FIRE: After = () => ({ cancel: () => {} });

/** A clock for the Worker that only its own pauses advance. They take no real time. */
export function virtualTime(startMs = Date.now()) {
  let nowMs = startMs;
  return {
    clock: () => nowMs,
    async sleep(ms: number) {
      nowMs += Math.ceil(ms);
    },
  };
}

export function createFixture(database: IsolateDatabase, options: FixtureOptions = {}): Fixture {
  const { rooms = createRooms(options), random = Math.random, registersLate = false } = options;
  const isolate = createIsolate(database, { ...options, random });
  const topics = boundedCache<Topic>(TOPIC_CACHE);
  const groups = boundedCache<Group>(GROUP_CACHE);
  const idle = boundedCache<IdleState>(IDLE_CACHE);
  const monitor = registersLate ? lateMonitor(rooms) : monitorOver(rooms);
  const later: Promise<unknown>[] = [];
  const request: Fixture["request"] = (timed) => ({
    ...isolate.request(timed),
    random,
    topics,
    groups,
    idle,
    monitor,
    note: () => {},
    hasConsumers: () => false,
    hasPushConsumer: () => false,
    announced: (_, write) => write([]),
    adoptPushGroups: async () => {},
    afterReply: (work) => later.push(work(request())),
  });
  const same = { ...options, instance: isolate.instance, rooms, registersLate: false };
  return {
    ...isolate,
    request,
    keys: (topic) => topicKeys(isolate.space, topic),
    newIsolate: () => createFixture(database, same),
    forgetWaiters: rooms.forget,
    async settled() {
      while (later.length > 0) await Promise.all(later.splice(0));
    },
  };
}

/** The waiting polls of all topics, as their Durable Objects would hold them. */
interface Rooms {
  of(topic: string): WaitingPolls;
  forget(): void;
}

function createRooms({ clock = Date.now, after = realAfter }: FixtureOptions): Rooms {
  const rooms = new Map<string, WaitingPolls>();
  return {
    of(topic) {
      const room = rooms.get(topic) ?? new WaitingPolls({ clock, after });
      rooms.set(topic, room);
      return room;
    },
    forget: () => rooms.clear(),
  };
}

function monitorOver(rooms: Rooms): Monitor {
  return {
    watch: async () => {},
    changed: async () => {},
    appended: async (topic) => rooms.of(topic).wakeOneOfEach(),
    async due(topic, group, dueInMs) {
      if (dueInMs <= 0) rooms.of(topic).wakeOne(group);
      else rooms.of(topic).due(group, dueInMs);
    },
    register: async ({ topic, group, waiter }, consumer) =>
      rooms.of(topic).register(group, waiter, consumer),
    dismiss: async (topic, group, consumer) => rooms.of(topic).dismiss(group, consumer),
    next: ({ topic, group, waiter }, waitMs, dueInMs) =>
      rooms.of(topic).next(group, waiter, waitMs, dueInMs),
    done: async ({ topic, group, waiter }, hasMore) => rooms.of(topic).done(group, waiter, hasMore),
  };
}

function lateMonitor(rooms: Rooms): Monitor {
  return {
    ...monitorOver(rooms),
    register: async () => "registered",
    async next({ topic, group, waiter }, waitMs, dueInMs) {
      await sleep(10);
      rooms.of(topic).register(group, waiter);
      return await rooms.of(topic).next(group, waiter, waitMs, dueInMs);
    },
  };
}
