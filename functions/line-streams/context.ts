/**
 * @module
 * The dependencies of a line-streams call: the store, the cached configuration of topics and groups, and the monitor that wakes
 * long polls.
 */
import { type Attempts, attemptWrite, type Expired } from "../../shared/kernel/attempts.ts";
import type { BoundedCache, BoundedCacheOptions } from "../../shared/kernel/bounded-cache.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import type { Random } from "../../shared/kernel/time.ts";
import {
  type StreamSpace,
  type TopicKeys,
  topicKeys,
} from "../../shared/protocols/line-streams/keys.ts";
import { MAINTENANCE_MS_MIN } from "../../shared/protocols/line-streams/limits.ts";
import type { TopicSign } from "../../shared/protocols/metrics/health-signals.ts";
import type { Monitor } from "../../shared/protocols/waiting/monitor.ts";
import { type CachedConfig, type Stale, withConfig } from "../../shared/redis/cached-config.ts";
import type { RedisCallOptions, RedisPort } from "../../shared/redis/port.ts";
import { type Group, parseGroup } from "./group-config.ts";
import { type CarriedTopic, parseTopic, type Topic } from "./topic-config.ts";

/** What the pattern needs of its surroundings for one request. */
export interface StreamsAccess {
  readonly redis: RedisPort;
  /** How many requests have gone to stores through this access. */
  readonly sent: () => number;
  readonly attempts: Attempts;
  readonly space: StreamSpace;
  /** At least 128 random bits, in characters of base64url. */
  readonly newId: () => string;
  /** Cached configuration, by key. */
  readonly topics: BoundedCache<Topic>;
  readonly groups: BoundedCache<Group>;
  /** The topic's definition in the caller's code; null if it is invalid. Whoever has one creates the topic with it. */
  readonly definition?: CarriedTopic | null | undefined;
  /** The groups in which consumers rest (`idle-poll.ts`), by key. */
  readonly idle: BoundedCache<IdleState>;
  readonly random: Random;
  /** Wakes waiting polls. */
  readonly monitor: Monitor;
  /** Runs a write that gives the topic messages, so that the consumers in this Worker hear of them. Null if it cannot be created. */
  readonly announced: <Reply>(topic: string, write: () => Promise<Reply>) => Promise<Reply | null>;
  /** Tells the alarm what was seen of a topic, so that it notices a consumer that has stopped. */
  readonly note: (topic: string, sign: TopicSign) => void;
  /** Runs work after the caller was answered, with a deadline of its own. With `isIdle` it causes no call of the metrics hub. */
  readonly afterReply: (
    work: (access: StreamsAccess) => Promise<unknown>,
    isIdle?: boolean,
  ) => void;
}

/** Long, because no script acts on an outdated configuration. It only removes what nobody uses any more. */
const KNOWN_MS = 10 * 60_000;
export const KNOWN_TOPICS: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: KNOWN_MS };
export const KNOWN_GROUPS: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: KNOWN_MS };

/** Longer than a rest, so that one look can begin the next. */
export const KNOWN_IDLE: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: 2 * KNOWN_MS };

/** A look has found the group calm. */
export interface IdleState {
  readonly group: Group;
  /** When, by the store's clock. */
  readonly sinceMs: number;
  /** How far the store's clock is ahead of this one, at most. */
  readonly storeAheadMs: number;
}

/** A group, named with its topic. */
export interface GroupName {
  readonly topic: string;
  readonly group: string;
}

export interface NoSuchTopic {
  readonly kind: "no_such_topic";
}

export interface NoSuchGroup {
  readonly kind: "no_such_group";
}

export function keysOf({ space }: StreamsAccess, topic: string): TopicKeys {
  return topicKeys(space, topic);
}

export function topicConfig(access: StreamsAccess, topic: string): CachedConfig<Topic> {
  const key = keysOf(access, topic).topic;
  return { cache: access.topics, key, command: ["HGET", key, "config"], parse: parseTopic };
}

export function groupConfig(
  access: StreamsAccess,
  topic: string,
  group: string,
): CachedConfig<Group> {
  const key = keysOf(access, topic).group(group).group;
  return { cache: access.groups, key, command: ["HGET", key, "config"], parse: parseGroup };
}

/** Calls `send` with the cached group until the store agrees with it. */
export async function withGroup<Reply extends { readonly kind: string }>(
  access: StreamsAccess,
  topic: string,
  name: string,
  options: RedisCallOptions,
  send: (group: Group) => Promise<Reply | Stale>,
): Promise<Reply | NoSuchGroup> {
  const reply = await withConfig(access, groupConfig(access, topic, name), options, send);
  return reply ?? { kind: "no_such_group" };
}

/** What each attempt of a write hands to its script. */
interface GroupWrite {
  /** The key of the operation. */
  readonly operation: string;
  /** When the write expires, and how long its answer is kept. */
  readonly until: readonly [expiresAtMs: number, answerUntilMs: number];
  readonly timeoutMs: number;
}

/** Sends a write until the store agrees with the cached group and says what became of the write. */
export async function writeToGroup<Reply extends { readonly kind: string }>(
  access: StreamsAccess,
  topic: string,
  name: string,
  send: (group: Group, write: GroupWrite) => Promise<Reply | Stale | Expired>,
): Promise<Reply | NoSuchGroup> {
  const operation = keysOf(access, topic).operation(workerOperationId(access.newId()));
  const { reply } = await attemptWrite("redis", access.attempts, ({ timeoutMs, expiresAtMs }) =>
    withGroup(access, topic, name, { timeoutMs }, (group) => {
      const until = [expiresAtMs, expiresAtMs + RESULT_MARGIN_MS] as const;
      return send(group, { operation, until, timeoutMs });
    }),
  );
  return reply;
}

/**
 * Tells the monitor about something that has happened in the store. If that fails, it is told again after the caller was
 * answered: the call itself has succeeded.
 */
export async function tell(
  access: StreamsAccess,
  call: (monitor: Monitor) => Promise<void>,
): Promise<void> {
  try {
    await call(access.monitor);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    access.afterReply(({ monitor }) => call(monitor));
  }
}

/** Until when the monitor need not be told again. By the cached configuration, and forgotten with it. */
const toldUntilMs = new WeakMap<Topic | Group, number>();

/**
 * There may be something to do in `inMs`. Tells the monitor after the reply, but only once in half of that time: until then
 * its alarm is still set.
 */
export function scheduleMaintenance(
  access: StreamsAccess,
  topic: string,
  { of, inMs }: { readonly of: Topic | Group; readonly inMs: number },
): void {
  const nowMs = access.attempts.clock();
  if (nowMs < (toldUntilMs.get(of) ?? 0)) return;
  toldUntilMs.set(of, nowMs + Math.max(MAINTENANCE_MS_MIN, inMs) / 2);
  access.afterReply(async ({ monitor }) => {
    try {
      await monitor.watch(topic, inMs);
    } catch (error) {
      toldUntilMs.delete(of);
      throw error;
    }
  });
}

/** The error of a call that failed after some of its steps: something was applied, whatever the last step says. */
export function afterSteps(error: unknown, done: number): unknown {
  return done > 0 && error instanceof UpstreamError ? error.withOutcome("unknown") : error;
}
