/**
 * @module
 * The ten patterns as objects. They are the same over HTTP and inside a Worker: only `service` differs.
 */

import { type CachedOptions, cached, forget } from "../cached.ts";
import { call, type Service } from "../call.ts";
import type { CallOptions, TypedCall } from "../call-types.ts";
import { type ConsumeOptions, consume } from "../consumer/consume.ts";
import type { Message, Work } from "../consumer/poll-loop.ts";
import type { JsonOf } from "../json-of.ts";
import { OPEN_MS } from "../limits.ts";
import type { Route } from "../routes.ts";
import { type HeldLock, type LockOptions, type LockService, withLock } from "../with-lock.ts";
import { ensureDefinition } from "./ensure-definition.ts";
import {
  fenceOf,
  type KeyOptions,
  type ReplicaOptions,
  type SetOptions,
  type Values,
  valuesOf,
} from "./key-value.ts";
import type * as methods from "./methods.ts";
import { type Ask, dataOf, objectOf } from "./object-of.ts";
import { GROUP, LEADERBOARD, RATE_LIMIT, TOPIC, USERS } from "./surface.ts";
import { sessionsOf } from "./user-sessions.ts";
import { type Watching, watchOf } from "./watch.ts";

/** Every method throws a `KvError` when its call was refused or has failed. */
export interface Kv extends methods.Users {
  /** A board of scores. With `definition`, it is created if it is missing. */
  leaderboard(board: string, definition?: methods.LeaderboardDefinition): methods.Leaderboard;
  /** A limit for each key. With `definition`, its policy is created if it is missing, or replaced by a higher `revision`. */
  rateLimit(policy: string, definition?: methods.RateLimitDefinition): methods.RateLimit;
  /** Runs `work` under a lock, or under all of several: waits for it, keeps it, releases it. Returns what `work` returns. Inside `work`, take further locks with `held.lock`. */
  lock<Result>(
    name: string | readonly string[],
    work: (held: HeldLock) => Result | Promise<Result>,
    options?: LockOptions,
  ): Promise<Result>;
  /** A topic of messages. The first message or group creates it. */
  topic<Payload = unknown>(topic: string): Topic<Payload>;
  /** The sessions of a user, for a ban or a new password. `session()` and `signInOrThrow()` are for the visitor's own. */
  sessions(userId: string): methods.Sessions;
  /** What is cached under `id`, or what `load` returns, as JSON gives it back. That is then cached for a minute. */
  cached<Value>(
    id: string,
    load: () => Promise<Value>,
    options?: CachedOptions,
  ): Promise<JsonOf<Value>>;
  /** Call it after a change of what `load` reads: from then on nobody gets what was loaded before. */
  forget(ids: string | readonly string[]): Promise<void>;
  /** Values in Postgres, read through the cache (cache-aside). */
  readonly items: Values<object>;
  /** Keys that survive the loss of a database (coordinator-ring). */
  readonly ring: Values & Watching;
  /** The same, and nobody waits while a database is lost (quorum-consistency). */
  readonly quorum: Values & Watching;
  /** Many keys, spread over databases (sharding-replica). */
  readonly shards: Values<KeyOptions, ReplicaOptions> & Watching;
  /** Keys in a Durable Object, without Redis (bloom-sstable). */
  store(store: string): Store;
}

export interface Store extends Values {
  /** Writes and deletes up to 1,000 keys, all or none. If a condition does not hold, it throws `precondition_failed`. */
  batch(
    operations: readonly ({ put: BatchPut } | { delete: BatchKey })[],
    options?: BatchOptions,
  ): Promise<{ version: string }>;
}

export interface BatchPut extends BatchKey, Pick<KeyOptions, "ttlMs"> {
  readonly value: unknown;
}

export interface BatchKey extends Pick<SetOptions, "ifVersion" | "ifAbsent"> {
  readonly key: string;
}

export interface BatchOptions extends CallOptions, Pick<KeyOptions, "held"> {
  /** Names the batch, so that it is applied once within a day. Default: a new one. */
  readonly idempotencyKey?: string | undefined;
}

export interface Topic<Payload = unknown> extends methods.Topic<Payload> {
  /** A consumer group: each group gets every message. With `definition`, it is created if it is missing. */
  group(group: string, definition?: methods.GroupDefinition): Group<Payload>;
}

export interface Group<Payload = unknown> extends methods.Group<Payload> {
  /** Works on messages until `signal` is aborted. A message is acknowledged when `work` returns, and comes again when it throws. */
  consume(
    work: (message: Message & { payload: JsonOf<Payload> }, signal: AbortSignal) => unknown,
    options?: Omit<ConsumeOptions, "topic" | "group">,
  ): Promise<void>;
}

export function kvOf(service: Service & LockService): Kv {
  const ask: Ask = (route, input) => call(service, route as Route, input);
  const watched = (place: string, reading?: ReplicaOptions) => ({
    ...valuesOf(ask, place, "", reading),
    watch: watchOf(ask, place),
  });
  return {
    leaderboard(board, definition) {
      const path = { board };
      return objectOf(LEADERBOARD, ensureDefinition(LEADERBOARD, service, path, definition), path);
    },
    rateLimit(policy, definition) {
      const path = { policy };
      const asking = ensureDefinition(RATE_LIMIT, service, path, definition);
      // The service itself lets requests pass only if it is there, and has read the policy before.
      const open: Ask = async (route, input) => {
        if (definition?.onError !== "open" || !route.endsWith("check")) return asking(route, input);
        const answer = await asking(route, { ...input, deadlineMs: input.deadlineMs ?? OPEN_MS });
        if (!answer.error?.retryable) return answer;
        console.warn(answer.error.detail);
        return {
          data: {
            allowed: true,
            limit: definition.limit,
            remaining: 0,
            resetMs: 0,
            retryAfterMs: 0,
          },
        };
      };
      return objectOf(RATE_LIMIT, open, path);
    },
    lock: (name, work, { space = "main", waitMs = Infinity, ...params } = {}) =>
      withLock(service, { ...params, space, name }, work, waitMs),
    topic: <Payload>(topic: string): Topic<Payload> => ({
      ...objectOf<methods.Topic<Payload>>(TOPIC, ask, { topic }),
      group(group, definition) {
        const path = { topic, group };
        const asking = ensureDefinition(GROUP, service, path, definition);
        return {
          ...objectOf<methods.Group<Payload>>(GROUP, asking, path),
          consume: (work, options) =>
            consume(
              { ...service, request: asking as unknown as TypedCall },
              { ...options, ...path },
              work as Work,
            ),
        };
      },
    }),
    sessions: (userId) => sessionsOf(ask, userId),
    ...objectOf<methods.Users>(USERS, ask, {}),
    cached: (id, load, options) => cached(ask as unknown as TypedCall, id, load, options),
    forget: (ids) => forget(ask as unknown as TypedCall, ids),
    items: valuesOf(ask, "/cache-aside/items/{id}"),
    ring: watched("/coordinator-ring/keys/{key}"),
    quorum: watched("/quorum-consistency/keys/{key}"),
    shards: watched("/sharding-replica/keys/{key}", { read: "primary" }),
    store: (store) => ({
      ...valuesOf(ask, "/bloom-sstable/stores/{store}/keys/{key}", store),
      async batch(operations, options) {
        const headers = { "Kv-Fence": fenceOf(options) };
        const input = { ...options, path: { store }, headers, body: { operations } };
        return dataOf(await ask("POST /bloom-sstable/stores/{store}/batch", input)) as {
          version: string;
        };
      },
    }),
  };
}
