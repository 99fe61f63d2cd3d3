/**
 * @module
 * Runs cache-aside on real stores without HTTP. Each call is a request with its own deadline. A test can advance the
 * clock, and wait for background work.
 */
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { type Clock, sleep } from "../../../shared/kernel/time.ts";
import { neonDatabase } from "../../../shared/postgres/neon.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";
import type { Precondition } from "../../../shared/protocols/records/write-types.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { upstashDatabase } from "../../../shared/redis/upstash.ts";
import {
  hasFaults,
  patientRedis,
  type TestAddress,
} from "../../../shared/testing/patient-redis.ts";
import { buildOp } from "../../http/request/idempotency-key.ts";
import { EXPECTED_HITS_CACHE, expectMiss } from "../lookup.ts";
import { createOutboxScheduler } from "../outbox-scheduler.ts";
import { createMigrationState, withAutoMigration } from "../postgres/auto-migrate.ts";
import { createReadLimit, type ReadLimit } from "../postgres-read-limit.ts";
import {
  DIRECT_READS_MAX,
  type ItemResult,
  type ReadContext,
  readItem,
  readUncached,
} from "../read.ts";
import { type BatchResults, readItems } from "../read-many.ts";
import type { ItemRef } from "../redis/keys.ts";
import type { CacheEvent } from "../stats.ts";
import type { CacheStores } from "../stores.ts";
import { type Invalidation, type WriteOutcome, write } from "../write.ts";

export interface Addresses {
  readonly redis: TestAddress;
  readonly databaseUrl: string;
}

export interface PutOptions {
  readonly condition?: Precondition;
  readonly idempotencyKey?: string;
  readonly invalidation?: Invalidation;
  readonly deadlineMs?: number;
}

export interface ServiceOptions {
  readonly onEmptied?: () => void;
  readonly clock?: Clock;
  readonly random?: () => number;
  readonly readLimit?: ReadLimit;
  /** Replaces the adapter. */
  readonly redis?: RedisPort;
}

export type Service = ReturnType<typeof createService>;

/** Starts an isolate with its own outage records and counters. */
export function createService(addresses: Addresses, options: ServiceOptions = {}) {
  const isolate = createIsolate(addresses, options);
  const { clock, random, newId, stores, afterReply, readLimit, outboxScheduler, counts } = isolate;
  const expectedHits = boundedCache<number>(EXPECTED_HITS_CACHE);

  const change = (
    method: "PUT" | "DELETE",
    item: ItemRef,
    value: string | null,
    {
      condition = { kind: "none" },
      idempotencyKey,
      invalidation = "strict",
      deadlineMs,
    }: PutOptions,
  ): Promise<WriteOutcome> => {
    const op = buildOp({ method, idempotencyKey, body: value ?? "" }, newId);
    const writing = { ...stores(deadlineMs), afterReply, outboxScheduler };
    expectMiss(expectedHits, item);
    return write(writing, { item, value, op, condition }, invalidation);
  };
  const count = (what: CacheEvent) => {
    counts[what] += 1;
  };

  const readingOf = (deadlineMs?: number): ReadContext => {
    const shared = { readLimit, outboxScheduler, expectedHits, queueRefresh: afterReply };
    return { ...stores(deadlineMs), ...shared, clock, random, newId, afterReply, count };
  };

  return {
    ...isolate,
    expectedHits,
    queueRefresh: afterReply,
    read: (item: ItemRef, deadlineMs?: number): Promise<ItemResult> =>
      readItem(readingOf(deadlineMs), item),
    readUncached: (item: ItemRef) => readUncached(readingOf(), item),
    readMany: (items: readonly ItemRef[], deadlineMs?: number): Promise<BatchResults> =>
      readItems(readingOf(deadlineMs), items),
    put: (item: ItemRef, value: string, put: PutOptions = {}) => change("PUT", item, value, put),
    remove: (item: ItemRef, put: PutOptions = {}) => change("DELETE", item, null, put),
  };
}

function createIsolate(addresses: Addresses, options: ServiceOptions) {
  let aheadMs = 0;
  let after: Promise<unknown>[] = [];
  const real = options.clock ?? (() => Date.now());
  const clock = () => real() + aheadMs;
  const random = options.random ?? (() => 0.5);
  const redis = upstashDatabase(addresses.redis, real);
  const postgres = neonDatabase(addresses.databaseUrl, real);
  const schema = createMigrationState();
  const failures: unknown[] = [];
  let hold: (() => Promise<void>) | undefined;

  const withHold = (port: PostgresPort): PostgresPort => ({
    async query(...statement) {
      const held = hold;
      hold = undefined;
      const rows = await port.query(...statement);
      await held?.();
      return rows;
    },
  });

  const stores = (deadlineMs = 10_000): CacheStores => {
    const deadline = deadlineAfter(real, deadlineMs);
    const traffic = storeTraffic(real);
    const attempts = { deadline, clock: real, random, sleep };
    return {
      traffic,
      attempts,
      redis:
        options.redis ??
        patientRedis(redis.port({ traffic, deadline }), () => hasFaults(addresses.redis)),
      postgres: withAutoMigration(
        withHold(postgres.port({ traffic, deadline })),
        schema,
        attempts,
        options.onEmptied,
      ),
    };
  };

  return {
    clock,
    random,
    stores,
    redis,
    newId: () => crypto.randomUUID(),
    readLimit: options.readLimit ?? createReadLimit(DIRECT_READS_MAX),
    outboxScheduler: createOutboxScheduler(),
    counts: { hits: 0, misses: 0, stale: 0, fills: 0, coalesced: 0, databaseQueries: 0 },
    /** Errors thrown by background work. */
    failures,
    /** Advances the clock that determines freshness. Deadlines still use the real clock. */
    setAhead(ms: number) {
      aheadMs = ms;
    },
    /** Withholds the result of the next query. Resolves once that query has run, with a function that releases it. */
    holdNextQuery: () =>
      new Promise<() => void>((onHeld) => {
        hold = () => new Promise((release) => onHeld(release));
      }),
    afterReply(work: (stores: CacheStores) => Promise<unknown>) {
      after.push(work(stores()).catch((error) => failures.push(error)));
    },
    /** Resolves when all background work has finished. */
    async settled() {
      while (after.length > 0) {
        const running = after;
        after = [];
        await Promise.all(running);
      }
    },
  };
}
