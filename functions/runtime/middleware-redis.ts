/**
 * @module
 * The main Redis, for middleware in any Worker. It needs only `env`, and leaves out what only routes use (Postgres,
 * validation, metrics), so a Worker with just a middleware stays small.
 */
import { readMainRedis } from "../../shared/config/main-redis.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import type { Attempts } from "../../shared/kernel/attempts.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import {
  type StoreTraffic,
  storeTraffic,
} from "../../shared/kernel/store-calls/store-call-counter.ts";
import { type Clock, type Random, type Sleep, sleep } from "../../shared/kernel/time.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import {
  type RedisDatabase,
  type UpstashDatabase,
  upstashDatabase,
} from "../../shared/redis/upstash.ts";
import { NotConfigured } from "../http/problems/not-configured.ts";

export interface AppRedis {
  /** Prefix of every key. */
  readonly instance: string;
  /** The store for one piece of work, whose time begins with this call. */
  readonly forWork: (deadlineMs: number) => {
    readonly redis: RedisPort;
    readonly attempts: Attempts;
    readonly traffic: StoreTraffic;
  };
}

/** Under which the counts of an app are stored that names no tenant. */
export const APP_TENANT = "app";

/** What the platform has, for code that takes it as arguments. */
export const PLATFORM: { readonly clock: Clock; readonly random: Random; readonly sleep: Sleep } = {
  clock: () => Date.now(),
  random: Math.random,
  sleep,
};

const known = new WeakMap<WorkerEnv, AppRedis>();

/**
 * Made once for each isolate, where `env` is the same object in every request.
 *
 * @throws NotConfigured, after it has logged the reason
 */
export function appRedis(env: WorkerEnv): AppRedis {
  const made = known.get(env) ?? connect(env);
  known.set(env, made);
  return made;
}

function connect(env: WorkerEnv): AppRedis {
  const { instance, redis, faults } = readMainRedis({ ...env });
  const fault = faults.instance ?? faults.redis;
  if (fault !== null || redis === null) throw logged(new NotConfigured(fault ?? ""));
  const { clock } = PLATFORM;
  const database = mainDatabase(env, redis);
  return {
    instance,
    forWork(deadlineMs) {
      const [deadline, traffic] = [deadlineAfter(clock, deadlineMs), storeTraffic(clock)];
      return {
        redis: database.port({ traffic, deadline }),
        traffic,
        attempts: { deadline, ...PLATFORM },
      };
    },
  };
}

const databases = new WeakMap<WorkerEnv, RedisDatabase>();

/** Middlewares and endpoints with the same `env` share its client and its circuit breaker. */
export function mainDatabase(env: WorkerEnv, address: UpstashDatabase): RedisDatabase {
  const database = databases.get(env) ?? upstashDatabase(address, PLATFORM.clock);
  databases.set(env, database);
  return database;
}

/** The app that catches the error may not log it. */
export function logged(error: NotConfigured): NotConfigured {
  console.error(error.message);
  return error;
}
