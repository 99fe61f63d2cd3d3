/**
 * @module
 * Reads an item through the cache. A hit takes one request (`lookup.ts`). On a miss, one read loads the item from
 * Postgres while the others wait.
 *
 * Invariants:
 * 1. A read returns a value that was in the cache or in Postgres at some point after the read began. A write removes
 *    the old value from the cache before it returns a 2xx. A read therefore never returns a value older than an
 *    acknowledged write.
 * 2. A read caches a value only if the item has not been invalidated since the read got its grant (`redis/cache.ts`).
 * 3. Reads work without Redis by querying Postgres, with at most `DIRECT_READS_MAX` concurrent reads per isolate.
 *    Cached items can be read without Postgres for up to `STALE_IF_ERROR_MS` after they become stale.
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

/** Maximum number of concurrent Postgres reads per isolate while Redis is unavailable. */
export const DIRECT_READS_MAX = 32;
const GATE_TRIES_MAX = 20;
const GATE_PAUSE_MS = 25;

/**
 * Backoff of a read that waits for another read to load the item. The pause doubles from `POLL_FIRST_MS` to
 * `POLL_MAX_MS` and then grows slowly, so that a 10 s wait stays below the 50 subrequests of the Workers Free plan.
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
  /** Completes invalidations that other requests have abandoned. Shared by all requests of an isolate. */
  readonly settler?: Settler;
}

export type ReadStores = Pick<CacheStores, "redis" | "postgres" | "attempts">;

/**
 * Where the result of a read came from:
 * - `hit`: a fresh cache entry.
 * - `stale`: a stale cache entry.
 * - `miss`: this read loaded the item from Postgres.
 * - `collapsed`: another read loaded the item while this read waited.
 * - `bypass`: this read loaded the item from Postgres because Redis was unavailable.
 */
export type Source = "hit" | "stale" | "miss" | "collapsed" | "bypass";

export type ItemResult =
  | { readonly kind: "item"; readonly entry: Entry; readonly source: Source }
  /** Redis is unavailable, and the limit of concurrent Postgres reads has been reached. */
  | { readonly kind: "overloaded" }
  /** This read timed out while another read was loading the item. */
  | { readonly kind: "waited" };

/** Reads an item. If the item does not exist, the entry's version is null. */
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
 * Loads the item, or waits until the read that holds the lease has cached it. After `LEASE_MS`, the next waiting read
 * loads it too.
 *
 * @param first the result of the first request. If it is an entry, that entry is unusable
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

/** Pauses while another read loads the same item. Returns false if there is no time left to wait. */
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

/**
 * Reloads a stale entry before responding. Returns the stale entry if the load fails or another read is already loading
 * it.
 */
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
    // The grant is not released, so that no other read retries the load until the lease expires.
    if (error instanceof UpstreamError) return answer(reading, stale, "stale");
    throw error;
  }
}

/** Refreshes the item in the background, unless another read is already loading it. */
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

/** Reads from Postgres, bypassing the cache. Concurrency is limited, because every read now costs a query. */
async function readDirectly(reading: Reading, item: ItemRef): Promise<ItemResult> {
  const loaded = await throughGate(reading, () => loadWithRetries(reading, item));
  return loaded === null ? { kind: "overloaded" } : answer(reading, loaded.entry, "bypass");
}

/** Runs a query once the read limit allows it. Returns null if no slot became free in time. */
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

/** Retries if Postgres is unreachable, but waits for a slow query, since a retry would be no faster. */
function loadWithRetries(reading: Reading, item: ItemRef): Promise<Loaded> {
  const { attempts } = reading;
  return attemptRead(attempts, () => load(reading, item, attempts.deadline.remainingMs()));
}

/** Loads the item from Postgres, without retrying. */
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

/**
 * Timeout of a Redis call. It is generous because bypassing Redis costs a query for every read. The other half of the
 * time is reserved for Postgres.
 */
export function halfOfTimeLeft({ attempts }: Pick<Reading, "attempts">): number {
  return Math.floor(attempts.deadline.remainingMs() / 2);
}
