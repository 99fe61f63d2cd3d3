/**
 * @module
 * Stores for one test file. They start before its first test and stop after its last, and their faults are cleared
 * after each test. Declare them at the top of the file, but use them only inside tests and hooks.
 */
import { Redis } from "ioredis";
import { afterAll, afterEach, beforeAll, inject } from "vitest";
import type { RedisPort } from "../../../shared/redis/port.ts";
import type { FaultEngine } from "../../stack/faults/engine.ts";
import { type DirectRedis, directRedis } from "./direct-stores.ts";
import { type RedisServer, startRedisServer } from "./redis-server.ts";
import {
  startTestNodes,
  startTestPostgres,
  startTestRedis,
  type TestNodes,
  type TestPostgres,
  type TestRedis,
} from "./stores.ts";

export interface TestStores {
  readonly redis: TestRedis;
  /** A connection to the same Redis that bypasses faults and request counters. */
  readonly direct: Redis;
  readonly postgres: TestPostgres;
}

/**
 * Starts only the named stores, because Postgres takes about a second. A file that neither counts requests nor injects
 * faults can use the shared Redis instead, through `inject("redis")` or `useDirectRedis()`.
 */
export function useTestStores(redis: "redis"): Omit<TestStores, "postgres">;
export function useTestStores(postgres: "postgres"): Pick<TestStores, "postgres">;
export function useTestStores(redis: "redis", postgres: "postgres"): TestStores;
export function useTestStores(...names: readonly ("redis" | "postgres")[]): Partial<TestStores> {
  return {
    ...(names.includes("redis") ? useRedis() : {}),
    ...(names.includes("postgres") ? { postgres: useStore(startTestPostgres) } : {}),
  };
}

/** Starts several Redis databases. Each is a fault target under its ID. */
export function useTestNodes(ids: readonly string[]): TestNodes {
  return useStore(() => startTestNodes(ids));
}

/** Connects directly, without HTTP, to the given Redis or by default to the shared one. */
export function useDirectRedis(own?: Pick<RedisServer, "port">): DirectRedis {
  return useStarted(
    () => directRedis((own ?? inject("redis")).port),
    (port) => port.close(),
  );
}

/** A Redis without HTTP: a port for the code under test, and a connection for the test. */
export function useBareRedis(): { readonly port: RedisPort; readonly direct: Redis } {
  const server = useStarted(startRedisServer, (started) => started.stop());
  return { port: useDirectRedis(server), direct: useConnection(server) };
}

function useConnection(own: Pick<RedisServer, "port">): Redis {
  return useStarted(
    () => new Redis(own.port, { lazyConnect: true }),
    (connection) => connection.disconnect(),
  );
}

function useRedis(): Omit<TestStores, "postgres"> {
  const redis = useStore(startTestRedis);
  return { redis, direct: useConnection(redis) };
}

function useStore<Store extends { readonly faults: FaultEngine; stop(): Promise<void> }>(
  start: () => Promise<Store>,
): Store {
  const store = useStarted(start, (started) => started.stop());
  afterEach(() => void store.faults.clear());
  return store;
}

/**
 * Returns a proxy for the result of `start`, which runs in `beforeAll`, so that a test file can hold it in a constant.
 * Resources are stopped in reverse order.
 */
export function useStarted<Started extends object>(
  start: () => Started | Promise<Started>,
  stop: (started: Started) => unknown,
): Started {
  let started: Started | null = null;
  beforeAll(async () => {
    started = await start();
  });
  afterAll(async () => {
    if (started !== null) await stop(started);
  });
  const present = () => {
    if (started === null) throw new Error("this starts before the first test: use it in a test");
    return started;
  };
  return new Proxy({} as Started, {
    get(_, name) {
      const value: unknown = Reflect.get(present(), name);
      return typeof value === "function" ? value.bind(started) : value;
    },
    has: (_, name) => name in present(),
    ownKeys: () => Reflect.ownKeys(present()),
    getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(present(), name),
  });
}
