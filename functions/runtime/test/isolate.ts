/**
 * @module
 * Simulates an isolate's dependencies for a pattern on one Redis, in the test process. Each call is a request with its
 * own deadline, and the Worker's clock can be skewed. A pattern's `test/fixture.ts` adds its caches.
 */
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { type Clock, type Random, type Sleep, sleep } from "../../../shared/kernel/time.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { upstashDatabase } from "../../../shared/redis/upstash.ts";
import {
  hasFaults,
  PATIENT_TIMEOUT_MS,
  patientRedis,
  type TestAddress,
} from "../../../shared/testing/patient-redis.ts";

/** An address for the real adapter, or a port that is used as it is. */
export type IsolateDatabase = TestAddress | RedisPort;

export interface IsolateOptions {
  /** Default: a deployment that no other test has. */
  readonly instance?: string;
  /** Puts something between the pattern and the store, such as a `Tap`. */
  readonly wrap?: (port: RedisPort) => RedisPort;
  readonly clock?: Clock;
  readonly sleep?: Sleep;
  /** Default: always 0.5. */
  readonly random?: Random;
  /** Reads use the commands for replicas, so that a fault can hit writes only. Default: true. */
  readonly isReplica?: boolean;
}

export interface RequestOptions {
  readonly deadlineMs?: number;
}

export interface Isolate<Access = IsolateRequest> {
  readonly instance: string;
  readonly space: { readonly instance: string; readonly tenant: string };
  /** A request; its deadline starts now. */
  request(options?: RequestOptions): Access;
  /** A port for the test's own commands. It waits for a stalled store, and is not counted in `sent`. */
  inspect(): RedisPort;
  /** Sets the Worker's clock ahead of the store's, or behind it with a negative number. */
  setAhead(ms: number): void;
}

export interface IsolateRequest {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
  readonly space: Isolate["space"];
  readonly newId: () => string;
  /** The number of requests that the adapter has sent. */
  readonly sent: () => number;
}

export function createIsolate(database: IsolateDatabase, options: IsolateOptions = {}): Isolate {
  const { instance = `test-${crypto.randomUUID()}`, wrap = (port) => port } = options;
  const { random = () => 0.5, isReplica = true } = options;
  let aheadMs = 0;
  const clock = () => (options.clock?.() ?? Date.now()) + aheadMs;
  const redis =
    "url" in database
      ? upstashDatabase({ url: database.url, token: database.token, isReplica }, clock)
      : { port: () => database };
  const areTimeoutsUnderTest = () => !("url" in database) || hasFaults(database);
  const space = { instance, tenant: "test" };
  return {
    instance,
    space,
    request({ deadlineMs = 10_000 } = {}) {
      const deadline = deadlineAfter(clock, deadlineMs);
      const traffic = storeTraffic(clock);
      return {
        redis: wrap(patientRedis(redis.port({ traffic, deadline }), areTimeoutsUnderTest)),
        attempts: { deadline, clock, random, sleep: options.sleep ?? sleep },
        space,
        newId: () => crypto.randomUUID().replaceAll("-", ""),
        sent: () => traffic.spent().requests,
      };
    },
    inspect() {
      const deadline = deadlineAfter(Date.now, PATIENT_TIMEOUT_MS);
      return wrap(patientRedis(redis.port({ traffic: storeTraffic(clock), deadline })));
    },
    setAhead(ms) {
      aheadMs = ms;
    },
  };
}
