/**
 * @module
 * Reads an item through the cache. A hit is one request (`lookup.ts`). On a miss one read loads the item from Postgres, and the
 * others wait for it.
 *
 * Invariants:
 *
 * 1. A read returns what was in the cache or in Postgres at some moment after the read began. A write removes the old
 *    value from the cache before its 2xx. So a read never returns a value older than an acknowledged write.
 * 2. A read stores a value in the cache only if no invalidation came since it was allowed to load it
 *    (`redis/cache.ts`).
 * 3. Reads work without Redis: they go to Postgres, at most `DIRECT_READS_MAX` of an isolate at once. Cached items
 *    can be read without Postgres, until `STALE_IF_ERROR_MS` after they stopped being fresh.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
import { jitteredPause } from "../../shared/kernel/batching/jittered-pause.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { Deps } from "../runtime/deps.ts";
import type { Entry } from "./entry.ts";
import { freshnessOf, lifetimeOf } from "./freshness.ts";
import { expectHit, type Found, type LookingUp, lookUp } from "./lookup.ts";
import type { Settler } from "./outbox-scheduler.ts";
import { loadItem, type StoredItem } from "./postgres/items.ts";
import type { Gate } from "./postgres-read-limit.ts";
import {
  atMost,
  dropEntry,
  type Filling,
  fillItem,
  type Grant,
  leaseItem,
  releaseItem,
} from "./redis/cache.ts";
import type { ItemRef } from "./redis/keys.ts";
import type { Count } from "./stats.ts";
import type { AfterReply, CacheStores } from "./stores.ts";

/** How many reads of an isolate may go to Postgres at once while Redis does not answer. */
export const DIRECT_READS_MAX = 32;
const GATE_TRIES_MAX = 20;
const GATE_PAUSE_MS = 25;

/**
 * Pauses of a read that waits for another one to load the item. They double from the first to the second, and then grow slowly,
 * so that a wait of 10 s takes less than the 50 subrequests of the Workers Free plan.
 */
const POLL_FIRST_MS = 40;
const POLL_MAX_MS = 200;
const POLL_GROWTH = 1.05;
export const POLLS_MAX = 200;

/** A waiting read gives up when it has less time left than this. */
export const LOAD_RESERVE_MS = 100;

export interface Reading extends Pick<Deps, "clock" | "random" | "newId">, ReadStores {
  readonly expectedHits: LookingUp["expectedHits"];
  readonly afterReply: AfterReply;
  readonly gate: Gate;
  readonly count: (what: Count) => void;
  /** Finishes invalidations that other requests have left. One for all requests of an isolate. */
  readonly settler?: Settler;
}

export type ReadStores = Pick<CacheStores, "redis" | "postgres" | "attempts">;

/**
 * - `hit`: from the cache, fresh.
 * - `stale`: from the cache, no longer fresh.
 * - `miss`: this read loaded it from Postgres.
 * - `collapsed`: another read loaded it while this one waited.
 * - `bypass`: this read loaded it from Postgres because Redis did not answer.
 */
export type Source = "hit" | "stale" | "miss" | "collapsed" | "bypass";

export type ItemResult =
  | { readonly kind: "item"; readonly entry: Entry; readonly source: Source }
  /** Redis does not answer, and as many reads as allowed already go to Postgres. */
  | { readonly kind: "overloaded" }
  /** Another read is loading the item, and this one ran out of time. */
  | { readonly kind: "waited" };

/** Reads an item; one with version null when it does not exist. */
export async function readItem(reading: Reading, item: ItemRef): Promise<ItemResult> {
  const token = reading.newId();
  const found = await firstLookup(reading, item, token);
  if (found === "down") return await readDirectly(reading, item);
  if (found.kind !== "entry" || found.entry === null) {
    return await loadOrWait(reading, item, token, found);
  }
  const cached = found.entry;
  switch (freshnessOf(cached, reading.clock(), reading.random)) {
    case "early":
      renewLater(reading, item);
      return answer(reading, cached, "hit");
    case "fresh":
      return answer(reading, cached, "hit");
    case "revalidate":
      renewLater(reading, item);
      return answer(reading, cached, "stale");
    case "last_resort":
      return await renewNow(reading, item, cached);
    case "gone":
      return await loadOrWait(reading, item, token, { kind: "entry", entry: null });
  }
}

const COUNTED_AS = {
  hit: "hits",
  stale: "stale",
  miss: "misses",
  collapsed: "coalesced",
  bypass: "misses",
} as const satisfies Record<Source, Count>;

export function answer(reading: Reading, entry: Entry, source: Source): ItemResult {
  reading.count(COUNTED_AS[source]);
  return { kind: "item", entry, source };
}

async function firstLookup(
  reading: Reading,
  item: ItemRef,
  token: string,
): Promise<Found | "down"> {
  const timeoutMs = halfOfTimeLeft(reading);
  const lease = () => leaseItem(reading.redis, item, { token, mode: "absent", timeoutMs });
  try {
    return await lookUp(reading, item, { lease, ...atMost(timeoutMs) });
  } catch (error) {
    if (error instanceof UpstreamError) return "down";
    throw error;
  }
}

/**
 * One read loads the item. The others wait until it is cached, and after `LEASE_MS` the next one loads it too.
 *
 * @param first what the first request has found. An entry there is unusable
 */
async function loadOrWait(
  reading: Reading,
  item: ItemRef,
  token: string,
  first: Found,
): Promise<ItemResult> {
  const { redis, attempts } = reading;
  const lease = () =>
    attemptRead(attempts, () =>
      leaseItem(redis, item, { token, mode: "absent", timeoutMs: halfOfTimeLeft(reading) }),
    );
  const hasLeased = first.kind === "granted" || first.kind === "held";
  try {
    if (first.kind === "entry") await dropEntry(redis, item, halfOfTimeLeft(reading));
    for (let poll = 0; poll < POLLS_MAX; poll += 1) {
      const leased = poll === 0 && hasLeased ? first : await lease();
      if (leased.kind === "granted") {
        return await loadAndFill(reading, item, { token, grant: leased.grant });
      }
      if (leased.kind === "entry" && leased.entry !== null) {
        expectHit(reading, item, leased.entry);
        return answer(reading, leased.entry, poll === 0 ? "hit" : "collapsed");
      }
      if (!(await waitForOther(reading, poll))) break;
    }
    return { kind: "waited" };
  } catch (error) {
    if (!isDown(error)) throw error;
    return await readDirectly(reading, item);
  }
}

/** Waits a moment for another read that loads the same. Returns false when there is no time for that. */
export async function waitForOther(
  { attempts, random }: Pick<Reading, "attempts" | "random">,
  poll: number,
): Promise<boolean> {
  const leftMs = attempts.deadline.remainingMs() - LOAD_RESERVE_MS;
  if (leftMs <= 0) return false;
  const maxMs = Math.min(POLL_MAX_MS * POLL_GROWTH ** poll, leftMs);
  const ceilingMs = exponentialDelayMs(poll, { firstMs: POLL_FIRST_MS, maxMs });
  await jitteredPause({ ...attempts, random }, { minMs: ceilingMs / 2, maxMs: ceilingMs });
  return true;
}

export function isDown(error: unknown): boolean {
  return error instanceof UpstreamError && error.dependency === "redis";
}

async function loadAndFill(reading: Reading, item: ItemRef, grant: Grant): Promise<ItemResult> {
  try {
    const loaded = await loadWithRetries(reading, item);
    reading.afterReply((stores) => fill(reading, stores, item, { ...grant, ...loaded }));
    return answer(reading, loaded.entry, "miss");
  } catch (error) {
    reading.afterReply(({ redis }) => releaseItem(redis, item, grant));
    throw error;
  }
}

/** Loads an old entry again before the reply. If that fails, or another read is loading, returns it stale. */
async function renewNow(reading: Reading, item: ItemRef, stale: Entry): Promise<ItemResult> {
  const token = reading.newId();
  const timeoutMs = halfOfTimeLeft(reading);
  try {
    const leased = await leaseItem(reading.redis, item, { token, mode: "refresh", timeoutMs });
    if (leased.kind !== "granted") return answer(reading, stale, "stale");
    const { grant } = leased;
    const loaded = await load(reading, item, halfOfTimeLeft(reading));
    reading.afterReply((stores) => fill(reading, stores, item, { token, grant, ...loaded }));
    return answer(reading, loaded.entry, "miss");
  } catch (error) {
    // The grant is not released, so that no other read tries until it has run out.
    if (error instanceof UpstreamError) return answer(reading, stale, "stale");
    throw error;
  }
}

/** Loads the item again after the reply, unless another read is loading it. */
function renewLater(reading: Reading, item: ItemRef): void {
  const token = reading.newId();
  reading.afterReply(async (stores) => {
    const timeoutMs = stores.attempts.deadline.remainingMs();
    const leased = await leaseItem(stores.redis, item, { token, mode: "refresh", timeoutMs });
    if (leased.kind !== "granted") return;
    const loaded = await load({ ...reading, postgres: stores.postgres }, item, timeoutMs);
    await fill(reading, stores, item, { token, grant: leased.grant, ...loaded });
  });
}

export interface Loaded {
  readonly entry: Entry;
  readonly keptMs: number;
}

async function fill(
  reading: Reading,
  { redis, attempts }: ReadStores,
  item: ItemRef,
  filling: Filling,
): Promise<void> {
  if (!(await attemptRead(attempts, () => fillItem(redis, item, filling)))) return;
  reading.count("fills");
  expectHit(reading, item, filling.entry);
}

/** Reads from Postgres without the cache. The gate limits this, because every read now costs a query. */
async function readDirectly(reading: Reading, item: ItemRef): Promise<ItemResult> {
  const loaded = await throughGate(reading, () => loadWithRetries(reading, item));
  return loaded === null ? { kind: "overloaded" } : answer(reading, loaded.entry, "bypass");
}

/** Runs a query when the gate lets it pass. Null when there was no place for it in time. */
export async function throughGate<Result>(
  { gate, clock, random, attempts }: Reading,
  query: () => Promise<Result>,
): Promise<Result | null> {
  for (let attempt = 0; attempt < GATE_TRIES_MAX; attempt += 1) {
    const ticket = gate.enter(clock(), attempts.deadline.expiresAtMs);
    if (ticket !== null) {
      try {
        return await query();
      } finally {
        gate.leave(ticket);
      }
    }
    if (attempts.deadline.remainingMs() <= LOAD_RESERVE_MS) break;
    await jitteredPause(
      { ...attempts, random },
      { minMs: GATE_PAUSE_MS / 2, maxMs: GATE_PAUSE_MS },
    );
  }
  return null;
}

/** Retries when Postgres cannot be reached, but waits for a slow query: another one would not be faster. */
function loadWithRetries(reading: Reading, item: ItemRef): Promise<Loaded> {
  const { attempts } = reading;
  return attemptRead(attempts, () => load(reading, item, attempts.deadline.remainingMs()));
}

/** Loads the item from Postgres once. */
async function load(reading: Reading, item: ItemRef, timeoutMs: number): Promise<Loaded> {
  const { postgres, clock, count, settler } = reading;
  const loadedAtMs = clock();
  count("databaseQueries");
  const stored = await loadItem(postgres, item, timeoutMs);
  if (stored?.isSettlingDue) settler?.plan(reading, item.instance);
  return loadedOf(reading, stored, loadedAtMs);
}

/** @param loadedAtMs when the query began */
export function loadedOf(
  { clock, random }: Pick<Reading, "clock" | "random">,
  stored: StoredItem | null,
  loadedAtMs: number,
): Loaded {
  const { freshMs, keptMs } = lifetimeOf(stored === null, random);
  const entry = {
    version: stored?.version ?? null,
    value: stored?.value ?? "",
    loadedAtMs,
    freshUntilMs: loadedAtMs + freshMs,
    loadMs: clock() - loadedAtMs,
  };
  return { entry, keptMs };
}

/** The timeout of a call to Redis. Long, because without Redis every read costs a query; the rest is for Postgres. */
export function halfOfTimeLeft({ attempts }: Pick<Reading, "attempts">): number {
  return Math.floor(attempts.deadline.remainingMs() / 2);
}
