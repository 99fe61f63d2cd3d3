/**
 * @module
 * Reads an item through the cache. A hit takes one request (`lookup.ts`). On a miss, one read loads the item from
 * Postgres while the others wait.
 *
 * Invariants:
 * 1. A read returns a value that was in the cache, in Postgres, or being loaded under a valid grant at some point after
 *    the read began. A write removes the old value and all grants before it returns a 2xx. A read therefore never
 *    returns a value older than a write that was acknowledged before it began.
 * 2. A read caches a value only if the item has not been invalidated since the read got its grant (`redis/cache.ts`).
 * 3. Reads work without Redis by querying Postgres, with at most `DIRECT_READS_MAX` concurrent reads per isolate.
 *    Cached items can be read without Postgres for up to `STALE_IF_ERROR_MS` after they become stale.
 */

import { attemptRead } from "../../shared/kernel/attempts.ts";
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
import { jitteredPause } from "../../shared/kernel/batching/jittered-pause.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { After } from "../../shared/kernel/time.ts";
import type { Deps } from "../runtime/deps.ts";
import { warnOfFailure } from "../runtime/log.ts";
import type { CacheEntry } from "./entry.ts";
import { classifyFreshness, pickLifetime } from "./freshness.ts";
import { expectHit, type LookupContext, lookUp } from "./lookup.ts";
import type { OutboxScheduler } from "./outbox-scheduler.ts";
import { loadItem, type StoredItem } from "./postgres/items.ts";
import type { ReadLimit } from "./postgres-read-limit.ts";
import {
  dropEntry,
  type Fill,
  fillItem,
  fixedTimeout,
  type Grant,
  type LeaseResult,
  leaseItem,
  releaseItem,
} from "./redis/cache.ts";
import type { ItemRef } from "./redis/keys.ts";
import type { CacheEvent } from "./stats.ts";
import type { AfterReply, CacheStores } from "./stores.ts";

/** Maximum number of concurrent Postgres reads per isolate while Redis is unavailable. */
export const DIRECT_READS_MAX = 32;
const READ_LIMIT_ATTEMPTS_MAX = 20;
const READ_LIMIT_PAUSE_MS = 25;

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

export interface ReadContext extends Pick<Deps, "clock" | "random" | "newId">, ReadStores {
  readonly expectedHits: LookupContext["expectedHits"];
  readonly afterReply: AfterReply;
  /** Like `afterReply`, but waits for its turn among the request's refreshes, and may be dropped. */
  readonly queueRefresh: AfterReply;
  /** Makes a poll share its subrequest with the request's other polls (`shared-timers.ts`). */
  readonly shareTimers?: (after: After) => After;
  readonly readLimit: ReadLimit;
  readonly count: (event: CacheEvent) => void;
  /** Completes invalidations that other requests have abandoned. Shared by all requests of an isolate. */
  readonly outboxScheduler?: OutboxScheduler;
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
  | { readonly kind: "item"; readonly entry: CacheEntry; readonly source: Source }
  /** Redis is unavailable, and the limit of concurrent Postgres reads has been reached. */
  | { readonly kind: "overloaded" }
  /** This read timed out while another read was loading the item. */
  | { readonly kind: "waited" };

/** Reads an item. If the item does not exist, the entry's version is null. */
export async function readItem(context: ReadContext, item: ItemRef): Promise<ItemResult> {
  const token = context.newId();
  const lookup = await firstLookup(context, item, token);
  if (lookup === "down") return await readDirectly(context, item);
  if (lookup.kind !== "entry" || lookup.entry === null) {
    return await loadOrWait(context, item, token, lookup);
  }
  const cached = lookup.entry;
  switch (classifyFreshness(cached, context.clock(), context.random)) {
    case "early":
      refreshInBackground(context, item);
      return serve(context, cached, "hit");
    case "fresh":
      return serve(context, cached, "hit");
    case "revalidate":
      refreshInBackground(context, item);
      return serve(context, cached, "stale");
    case "last_resort":
      return await refreshNow(context, item, cached);
    case "gone":
      return await loadOrWait(context, item, token, { kind: "entry", entry: null });
  }
}

/**
 * Reads an item that is about to be written. It does not call Redis, and counts as neither a hit nor a miss.
 *
 * It leaves the outbox to that write. A busy item's row is always pending and soon looks abandoned, so every read that
 * goes on to lose the race would start a needless run.
 */
export async function readUncached(context: ReadContext, item: ItemRef): Promise<CacheEntry> {
  const { attempts, postgres, clock, count } = context;
  const loadedAtMs = clock();
  const stored = await attemptRead(attempts, () => {
    count("databaseQueries");
    return loadItem(postgres, item, attempts.deadline.remainingMs());
  });
  return toLoadedEntry(context, stored, loadedAtMs).entry;
}

const COUNTER_BY_SOURCE = {
  hit: "hits",
  stale: "stale",
  miss: "misses",
  collapsed: "coalesced",
  bypass: "misses",
} as const satisfies Record<Source, CacheEvent>;

export function serve(context: ReadContext, entry: CacheEntry, source: Source): ItemResult {
  context.count(COUNTER_BY_SOURCE[source]);
  return { kind: "item", entry, source };
}

async function firstLookup(
  context: ReadContext,
  item: ItemRef,
  token: string,
): Promise<LeaseResult | "down"> {
  const timeoutMs = halfRemainingMs(context);
  const lease = () => leaseItem(context.redis, item, { token, mode: "absent", timeoutMs });
  try {
    return await lookUp(context, item, { lease, ...fixedTimeout(timeoutMs) });
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure(BYPASS_WARNING, error, item.tenant);
    return "down";
  }
}

/**
 * Loads the item, or waits until the read that holds the lease has loaded it. After `LEASE_MS`, the next waiting read
 * loads it too.
 *
 * @param firstResult the result of the first request. If it is an entry, that entry is unusable
 */
async function loadOrWait(
  context: ReadContext,
  item: ItemRef,
  token: string,
  firstResult: LeaseResult,
): Promise<ItemResult> {
  const { redis, attempts } = context;
  let cursor: string | undefined;
  const lease = () =>
    attemptRead(attempts, () =>
      leaseItem(redis, item, {
        token,
        mode: "absent",
        cursor,
        timeoutMs: halfRemainingMs(context),
      }),
    );
  const hasLeased = firstResult.kind === "granted" || firstResult.kind === "held";
  try {
    if (firstResult.kind === "entry") await dropEntry(redis, item, halfRemainingMs(context));
    for (let poll = 0; poll < POLLS_MAX; poll += 1) {
      const leaseResult = poll === 0 && hasLeased ? firstResult : await lease();
      if (leaseResult.kind === "granted") {
        return await loadAndFill(context, item, { token, grant: leaseResult.grant });
      }
      if (leaseResult.kind === "entry" && leaseResult.entry !== null) {
        expectHit(context, item, leaseResult.entry);
        return serve(context, leaseResult.entry, poll === 0 ? "hit" : "collapsed");
      }
      if (leaseResult.kind === "handoff") return serve(context, leaseResult.entry, "collapsed");
      if (leaseResult.kind === "held") cursor = leaseResult.cursor;
      if (!(await waitForLoader(context, poll))) break;
    }
    return { kind: "waited" };
  } catch (error) {
    if (!isRedisDown(error)) throw error;
    warnOfFailure(BYPASS_WARNING, error, item.tenant);
    return await readDirectly(context, item);
  }
}

/** Pauses while another read loads the same item. Returns false if there is no time left to wait. */
export async function waitForLoader(
  context: Pick<ReadContext, "attempts" | "random" | "shareTimers">,
  poll: number,
): Promise<boolean> {
  const { attempts, random } = context;
  const waitBudgetMs = attempts.deadline.remainingMs() - LOAD_RESERVE_MS;
  if (waitBudgetMs <= 0) return false;
  const maxMs = Math.min(POLL_MAX_MS * POLL_GROWTH ** poll, waitBudgetMs);
  const ceilingMs = exponentialDelayMs(poll, { firstMs: POLL_FIRST_MS, maxMs });
  await new Promise<void>((resolve, reject) => {
    const jittered: After = (minMs, work) => {
      jitteredPause({ ...attempts, random }, { minMs, maxMs: 2 * minMs }).then(work, reject);
      return { cancel() {} };
    };
    (context.shareTimers?.(jittered) ?? jittered)(ceilingMs / 2, resolve);
  });
  return true;
}

export const BYPASS_WARNING = "cache-aside: a read bypasses the cache";

export function isRedisDown(error: unknown): error is UpstreamError {
  return error instanceof UpstreamError && error.dependency === "redis";
}

async function loadAndFill(context: ReadContext, item: ItemRef, grant: Grant): Promise<ItemResult> {
  try {
    const loaded = await loadWithRetries(context, item);
    context.afterReply((stores) => fill(context, stores, item, { ...grant, ...loaded }));
    return serve(context, loaded.entry, "miss");
  } catch (error) {
    context.afterReply(({ redis }) => releaseItem(redis, item, grant));
    throw error;
  }
}

/**
 * Reloads a stale entry before responding. Returns the stale entry if the load fails or another read is already loading
 * it.
 */
async function refreshNow(
  context: ReadContext,
  item: ItemRef,
  stale: CacheEntry,
): Promise<ItemResult> {
  const token = context.newId();
  const timeoutMs = halfRemainingMs(context);
  try {
    const leaseResult = await leaseItem(context.redis, item, { token, mode: "refresh", timeoutMs });
    if (leaseResult.kind !== "granted") return serve(context, stale, "stale");
    const { grant } = leaseResult;
    const loaded = await load(context, item, halfRemainingMs(context));
    context.afterReply((stores) => fill(context, stores, item, { token, grant, ...loaded }));
    return serve(context, loaded.entry, "miss");
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure("cache-aside: a reload failed, so a stale item is served", error, item.tenant);
    // The grant is not released, so that no other read retries the load until the lease expires.
    return serve(context, stale, "stale");
  }
}

/** Refreshes the item in the background, unless another read is already loading it. */
function refreshInBackground(context: ReadContext, item: ItemRef): void {
  const token = context.newId();
  context.queueRefresh(async (stores) => {
    const timeoutMs = stores.attempts.deadline.remainingMs();
    const leaseResult = await leaseItem(stores.redis, item, { token, mode: "refresh", timeoutMs });
    if (leaseResult.kind !== "granted") return;
    const loaded = await load({ ...context, postgres: stores.postgres }, item, timeoutMs);
    await fill(context, stores, item, { token, grant: leaseResult.grant, ...loaded });
  });
}

export interface LoadedEntry {
  readonly entry: CacheEntry;
  readonly retentionMs: number;
}

async function fill(
  context: ReadContext,
  { redis, attempts }: ReadStores,
  item: ItemRef,
  fillRequest: Fill,
): Promise<void> {
  if (!(await attemptRead(attempts, () => fillItem(redis, item, fillRequest)))) return;
  context.count("fills");
  expectHit(context, item, fillRequest.entry);
}

/** Reads from Postgres, bypassing the cache. Concurrency is limited, because every read now costs a query. */
async function readDirectly(context: ReadContext, item: ItemRef): Promise<ItemResult> {
  const loaded = await withReadLimit(context, () => loadWithRetries(context, item));
  return loaded === null ? { kind: "overloaded" } : serve(context, loaded.entry, "bypass");
}

/** Runs a query once the read limit allows it. Returns null if no slot became free in time. */
export async function withReadLimit<Result>(
  { readLimit, clock, random, attempts }: ReadContext,
  query: () => Promise<Result>,
): Promise<Result | null> {
  for (let attempt = 0; attempt < READ_LIMIT_ATTEMPTS_MAX; attempt += 1) {
    const ticket = readLimit.enter(clock(), attempts.deadline.expiresAtMs);
    if (ticket !== null) {
      try {
        return await query();
      } finally {
        readLimit.leave(ticket);
      }
    }
    if (attempts.deadline.remainingMs() <= LOAD_RESERVE_MS) break;
    await jitteredPause(
      { ...attempts, random },
      { minMs: READ_LIMIT_PAUSE_MS / 2, maxMs: READ_LIMIT_PAUSE_MS },
    );
  }
  return null;
}

/** Retries if Postgres is unreachable, but waits for a slow query, since a retry would be no faster. */
function loadWithRetries(context: ReadContext, item: ItemRef): Promise<LoadedEntry> {
  const { attempts } = context;
  return attemptRead(attempts, () => load(context, item, attempts.deadline.remainingMs()));
}

/** Loads the item from Postgres, without retrying. */
async function load(context: ReadContext, item: ItemRef, timeoutMs: number): Promise<LoadedEntry> {
  const { postgres, clock, count, outboxScheduler } = context;
  const loadedAtMs = clock();
  count("databaseQueries");
  const stored = await loadItem(postgres, item, timeoutMs);
  if (stored?.hasAbandonedRows) outboxScheduler?.schedule(context, item.instance);
  return toLoadedEntry(context, stored, loadedAtMs);
}

/** @param loadedAtMs when the query began */
export function toLoadedEntry(
  { clock, random }: Pick<ReadContext, "clock" | "random">,
  stored: StoredItem | null,
  loadedAtMs: number,
): LoadedEntry {
  const { freshMs, retentionMs } = pickLifetime(stored === null, random);
  const entry = {
    version: stored?.version ?? null,
    value: stored?.value ?? "",
    loadedAtMs,
    freshUntilMs: loadedAtMs + freshMs,
    loadMs: clock() - loadedAtMs,
  };
  return { entry, retentionMs };
}

/**
 * Returns half of the time until the deadline, as the timeout for a Redis call. The other half is reserved for
 * Postgres. The timeout is generous because bypassing Redis costs a query for every read.
 */
export function halfRemainingMs({ attempts }: Pick<ReadContext, "attempts">): number {
  return Math.floor(attempts.deadline.remainingMs() / 2);
}
