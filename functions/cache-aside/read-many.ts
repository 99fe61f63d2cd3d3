/**
 * @module
 * Reads many items through the cache with one Redis request. If some are not cached, it also takes one request to lease
 * them, one query to load them, and one request to cache them.
 *
 * Each item has the guarantees of a single read (`read.ts`). In addition:
 * 1. A read caches the items that it has loaded before it waits for items that other reads are loading. A batch
 *    therefore never blocks other reads for longer than a single read would.
 * 2. An item that cannot be loaded in time does not hold up the others.
 */

import { attemptRead } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { warnOfFailure } from "../runtime/log.ts";
import type { CacheEntry } from "./entry.ts";
import { classifyFreshness } from "./freshness.ts";
import { loadItems } from "./postgres/items.ts";
import {
  BYPASS_WARNING,
  halfRemainingMs,
  type ItemResult,
  isRedisDown,
  LOAD_RESERVE_MS,
  type LoadedEntry,
  POLLS_MAX,
  type ReadContext,
  type ReadStores,
  serve,
  toLoadedEntry,
  waitForLoader,
  withReadLimit,
} from "./read.ts";
import type { CacheReadResult } from "./redis/cache.ts";
import {
  dropEntries,
  fillItems,
  getEntries,
  type ItemFill,
  type ItemGrant,
  leaseItems,
  releaseItems,
} from "./redis/cache-batch.ts";
import type { ItemRef } from "./redis/keys.ts";

const LOAD_WARNING = "cache-aside: a batch could not load its items, so they are stale or fail";

/** `failed`: the item is not cached, and Postgres is unavailable. */
export type BatchItemResult = ItemResult | { readonly kind: "failed" };

/** Results by item id. */
export type BatchResults = ReadonlyMap<string, BatchItemResult>;

type Results = Map<string, BatchItemResult>;

/** An item that must be loaded, with the stale entry to serve if the load fails. */
interface MissingItem {
  readonly item: ItemRef;
  readonly stale: CacheEntry | null;
  /** Identifies the load that this read waits for. */
  readonly cursor?: string | undefined;
}

/** Reads distinct items of one tenant. */
export async function readItems(
  context: ReadContext,
  items: readonly ItemRef[],
): Promise<BatchResults> {
  const results: Results = new Map();
  let missing: readonly MissingItem[] = items.map((item) => ({ item, stale: null }));
  try {
    const cached = await getEntries(context.redis, items, halfRemainingMs(context));
    missing = await serveCached(context, { items, cached, results });
    await loadOrWait(context, missing, results);
  } catch (error) {
    if (!isRedisDown(error)) throw error;
    warnOfFailure(BYPASS_WARNING, error, items[0]?.tenant);
    const remainingItems = missing.filter(({ item }) => !results.has(item.id));
    await readDirectly(context, serveStale(context, remainingItems, results), results);
  }
  return results;
}

interface BatchLookup {
  readonly items: readonly ItemRef[];
  readonly cached: readonly CacheReadResult[];
  readonly results: Results;
}

/** Adds the entries that can be served from the cache to `results`, and returns the remaining items. */
async function serveCached(
  context: ReadContext,
  { items, cached, results }: BatchLookup,
): Promise<readonly MissingItem[]> {
  const [missing, unusable, due]: [MissingItem[], ItemRef[], ItemRef[]] = [[], [], []];
  for (const [i, item] of items.entries()) {
    const entry = cached[i] ?? "none";
    const isEntry = typeof entry !== "string";
    const freshness = isEntry ? classifyFreshness(entry, context.clock(), context.random) : "gone";
    if (!isEntry || freshness === "gone") {
      missing.push({ item, stale: null });
      if (entry !== "none") unusable.push(item);
    } else if (freshness === "last_resort") {
      missing.push({ item, stale: entry });
    } else {
      if (freshness !== "fresh") due.push(item);
      results.set(item.id, serve(context, entry, freshness === "revalidate" ? "stale" : "hit"));
    }
  }
  if (due.length > 0) refreshInBackground(context, due);
  if (unusable.length > 0) await dropEntries(context.redis, unusable, halfRemainingMs(context));
  return missing;
}

/** Adds the stale entries to `results`, and returns the items that have no stale entry. */
function serveStale(
  context: ReadContext,
  missing: readonly MissingItem[],
  results: Results,
): readonly ItemRef[] {
  const remainingItems: ItemRef[] = [];
  for (const { item, stale } of missing) {
    if (stale === null) remainingItems.push(item);
    else results.set(item.id, serve(context, stale, "stale"));
  }
  return remainingItems;
}

type GrantedItem = MissingItem & ItemGrant;

/**
 * Loads the items that no other read is loading. Waits for the remaining items, and loads them too if they are still
 * missing after `LEASE_MS`.
 */
async function loadOrWait(
  context: ReadContext,
  missing: readonly MissingItem[],
  results: Results,
): Promise<void> {
  const token = context.newId();
  let pendingItems = missing;
  for (let poll = 0; pendingItems.length > 0; poll += 1) {
    const granted: GrantedItem[] = [];
    const leasedByOthers: MissingItem[] = [];
    for (const { item, stale, lease } of await leaseAll(context, pendingItems, token)) {
      if (lease.kind === "granted") granted.push({ item, stale, token, grant: lease.grant });
      else if (stale !== null) results.set(item.id, serve(context, stale, "stale"));
      else if (lease.kind === "held") leasedByOthers.push({ item, stale, cursor: lease.cursor });
      else if (lease.kind === "none" || lease.entry === null) leasedByOthers.push({ item, stale });
      else results.set(item.id, serve(context, lease.entry, poll === 0 ? "hit" : "collapsed"));
    }
    if (granted.length > 0) {
      const finish = leasedByOthers.length > 0 ? runImmediately(context) : context.afterReply;
      await loadGranted(context, granted, { results, finish });
    }
    pendingItems = leasedByOthers;
    if (pendingItems.length > 0 && (poll === POLLS_MAX || !(await waitForLoader(context, poll)))) {
      for (const { item } of pendingItems) results.set(item.id, { kind: "waited" });
      return;
    }
  }
}

async function leaseAll(context: ReadContext, missing: readonly MissingItem[], token: string) {
  const requests = missing.map(({ item, stale, cursor }) => {
    return { item, cursor, mode: stale === null ? ("absent" as const) : ("refresh" as const) };
  });
  const leases = await attemptRead(context.attempts, () =>
    leaseItems(context.redis, requests, { token, timeoutMs: halfRemainingMs(context) }),
  );
  return missing.map((missingItem, i) => ({
    ...missingItem,
    lease: leases[i] ?? ({ kind: "held", cursor: undefined } as const),
  }));
}

type CacheUpdateRunner = (work: (stores: ReadStores) => Promise<unknown>) => unknown;

/**
 * Runs a cache update immediately instead of after the response. Redis failures are ignored, since they only make other
 * reads wait a little longer.
 */
function runImmediately(context: ReadContext): CacheUpdateRunner {
  return async (work) => {
    try {
      await work(context);
    } catch (error) {
      if (!isRedisDown(error)) throw error;
    }
  };
}

interface LoadOptions {
  readonly results: Results;
  readonly finish: CacheUpdateRunner;
}

async function loadGranted(
  context: ReadContext,
  granted: readonly GrantedItem[],
  { results, finish }: LoadOptions,
): Promise<void> {
  const items = granted.map(({ item }) => item);
  const grantsWithoutFallback = granted.filter(({ stale }) => stale === null);
  try {
    // If every item has a stale entry to fall back on, the load gets only half of the remaining time.
    const loaded =
      grantsWithoutFallback.length > 0
        ? await loadAllWithRetries(context, items)
        : await loadAll(context, items, halfRemainingMs(context));
    for (const [id, { entry }] of loaded) results.set(id, serve(context, entry, "miss"));
    await finish((stores) => fillAll(context, stores, granted, loaded));
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure(LOAD_WARNING, error, items[0]?.tenant);
    for (const { id } of serveStale(context, granted, results)) {
      results.set(id, { kind: "failed" });
    }
    // Grants for items that were served stale are not released, so that no other read retries the load until the lease
    // expires.
    if (grantsWithoutFallback.length > 0)
      await finish(({ redis }) => releaseItems(redis, grantsWithoutFallback));
  }
}

/** Refreshes items in the background, except those that other reads are already loading. */
function refreshInBackground(context: ReadContext, items: readonly ItemRef[]): void {
  const token = context.newId();
  context.queueRefresh(async (stores) => {
    const timeoutMs = stores.attempts.deadline.remainingMs();
    const requests = items.map((item) => ({ item, mode: "refresh" as const }));
    const leases = await leaseItems(stores.redis, requests, { token, timeoutMs });
    const grants = items.flatMap((item, i) => {
      const lease = leases[i];
      return lease?.kind === "granted" ? [{ item, token, grant: lease.grant }] : [];
    });
    if (grants.length === 0) return;
    const granted = grants.map(({ item }) => item);
    const loaded = await loadAll({ ...context, postgres: stores.postgres }, granted, timeoutMs);
    await fillAll(context, stores, grants, loaded);
  });
}

/** Reads from Postgres, bypassing the cache. The batch is one query, so it counts once against the read limit. */
async function readDirectly(
  context: ReadContext,
  items: readonly ItemRef[],
  results: Results,
): Promise<void> {
  if (items.length === 0) return;
  try {
    const loaded = await withReadLimit(context, () => loadAllWithRetries(context, items));
    for (const { id } of items) {
      const loadedEntry = loaded?.get(id);
      const result = loadedEntry && serve(context, loadedEntry.entry, "bypass");
      results.set(id, result ?? { kind: "overloaded" });
    }
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure(LOAD_WARNING, error, items[0]?.tenant);
    for (const { id } of items) results.set(id, { kind: "failed" });
  }
}

/** Loaded items by id. */
type LoadedItems = ReadonlyMap<string, LoadedEntry>;

/** Loads items of one tenant from Postgres, without retrying. */
async function loadAll(
  context: Pick<
    ReadContext,
    "postgres" | "clock" | "random" | "count" | "outboxScheduler" | "afterReply" | "attempts"
  >,
  items: readonly ItemRef[],
  timeoutMs: number,
): Promise<LoadedItems> {
  const { postgres, clock, count, outboxScheduler } = context;
  const loadedAtMs = clock();
  count("databaseQueries");
  const stored = await loadItems(postgres, items, timeoutMs);
  const due = items.find(({ id }) => stored.get(id)?.hasAbandonedRows);
  if (due !== undefined) outboxScheduler?.schedule(context, due.instance);
  return new Map(
    items.map(({ id }) => [id, toLoadedEntry(context, stored.get(id) ?? null, loadedAtMs)]),
  );
}

/**
 * Retries if Postgres is unreachable. Gives up shortly before the deadline, so that the response can still include the
 * other items.
 */
function loadAllWithRetries(context: ReadContext, items: readonly ItemRef[]): Promise<LoadedItems> {
  const { attempts } = context;
  const { expiresAtMs } = attempts.deadline;
  const remainingMs = () => Math.max(0, attempts.deadline.remainingMs() - LOAD_RESERVE_MS);
  const deadline = { expiresAtMs: expiresAtMs - LOAD_RESERVE_MS, remainingMs };
  return attemptRead({ ...attempts, deadline }, () => loadAll(context, items, remainingMs()));
}

/**
 * Maximum total length of the values in one fill request, unless a single value is longer. Providers limit the request
 * size.
 */
const FILL_CHARACTERS_MAX = 2 * 1024 * 1024;

/** Caches the items that were loaded under these grants. Takes one request, or several if the values are large. */
async function fillAll(
  { count }: Pick<ReadContext, "count">,
  { redis, attempts }: ReadStores,
  grants: readonly ItemGrant[],
  loaded: LoadedItems,
): Promise<void> {
  let [batch, characters]: [ItemFill[], number] = [[], 0];
  const send = async () => {
    const fills = batch;
    [batch, characters] = [[], 0];
    const filledCount = await attemptRead(attempts, () => fillItems(redis, fills));
    for (let n = 0; n < filledCount; n += 1) count("fills");
  };
  for (const grant of grants) {
    const loadedEntry = loaded.get(grant.item.id);
    if (loadedEntry === undefined) continue;
    const { length } = loadedEntry.entry.value;
    if (batch.length > 0 && characters + length > FILL_CHARACTERS_MAX) await send();
    batch.push({ ...grant, ...loadedEntry });
    characters += length;
  }
  if (batch.length > 0) await send();
}
