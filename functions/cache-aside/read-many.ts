/**
 * @module
 * Reads many items through the cache, all with one request to Redis. For those that are not cached there is one more, then one
 * query, and one request that caches what it has found.
 *
 * Each item has the guarantees of a single read (`read.ts`). In addition:
 *
 * 1. What this read has loaded is cached before it waits for what others are loading. So nobody waits for it longer than for
 *    a single read.
 * 2. An item that cannot be loaded in time does not hold up the others.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { Entry } from "./entry.ts";
import { freshnessOf } from "./freshness.ts";
import { fillAll, loadAll, loadAllWithRetries } from "./load-many.ts";
import {
  answer,
  halfOfTimeLeft,
  type ItemResult,
  isDown,
  POLLS_MAX,
  type Reading,
  type ReadStores,
  throughGate,
  waitForOther,
} from "./read.ts";
import type { Cached } from "./redis/cache.ts";
import {
  dropEntries,
  getEntries,
  type ItemGrant,
  leaseItems,
  releaseItems,
} from "./redis/cache-batch.ts";
import type { ItemRef } from "./redis/keys.ts";

/** `failed`: nothing is cached, and Postgres did not answer. */
export type BatchItemResult = ItemResult | { readonly kind: "failed" };

/** By id. */
export type BatchResults = ReadonlyMap<string, BatchItemResult>;

type Results = Map<string, BatchItemResult>;

/** An item that must be loaded, and what is served if that is not possible. */
interface Missing {
  readonly item: ItemRef;
  readonly stale: Entry | null;
}

/** Reads different items of one tenant. */
export async function readItems(
  reading: Reading,
  items: readonly ItemRef[],
): Promise<BatchResults> {
  const results: Results = new Map();
  let missing: readonly Missing[] = items.map((item) => ({ item, stale: null }));
  try {
    const cached = await getEntries(reading.redis, items, halfOfTimeLeft(reading));
    missing = await answerCached(reading, { items, cached, results });
    await loadOrWait(reading, missing, results);
  } catch (error) {
    if (!isDown(error)) throw error;
    const rest = missing.filter(({ item }) => !results.has(item.id));
    await readDirectly(reading, answerStale(reading, rest, results), results);
  }
  return results;
}

interface Lookup {
  readonly items: readonly ItemRef[];
  readonly cached: readonly Cached[];
  readonly results: Results;
}

/** Answers what may be served from the cache, and returns the others. */
async function answerCached(
  reading: Reading,
  { items, cached, results }: Lookup,
): Promise<readonly Missing[]> {
  const [missing, unusable, due]: [Missing[], ItemRef[], ItemRef[]] = [[], [], []];
  for (const [i, item] of items.entries()) {
    const entry = cached[i] ?? "none";
    const isEntry = typeof entry !== "string";
    const freshness = isEntry ? freshnessOf(entry, reading.clock(), reading.random) : "gone";
    if (!isEntry || freshness === "gone") {
      missing.push({ item, stale: null });
      if (entry !== "none") unusable.push(item);
    } else if (freshness === "last_resort") {
      missing.push({ item, stale: entry });
    } else {
      if (freshness !== "fresh") due.push(item);
      results.set(item.id, answer(reading, entry, freshness === "revalidate" ? "stale" : "hit"));
    }
  }
  if (due.length > 0) renewLater(reading, due);
  if (unusable.length > 0) await dropEntries(reading.redis, unusable, halfOfTimeLeft(reading));
  return missing;
}

/** Answers with what is stale, and returns the items without such an entry. */
function answerStale(
  reading: Reading,
  missing: readonly Missing[],
  results: Results,
): readonly ItemRef[] {
  const rest: ItemRef[] = [];
  for (const { item, stale } of missing) {
    if (stale === null) rest.push(item);
    else results.set(item.id, answer(reading, stale, "stale"));
  }
  return rest;
}

type Granted = Missing & ItemGrant;

/** Loads what no other read is loading. Waits for the rest, and after `LEASE_MS` loads that, too. */
async function loadOrWait(
  reading: Reading,
  missing: readonly Missing[],
  results: Results,
): Promise<void> {
  const token = reading.newId();
  let waiting = missing;
  for (let poll = 0; waiting.length > 0; poll += 1) {
    const granted: Granted[] = [];
    const held: Missing[] = [];
    for (const { item, stale, lease } of await leaseAll(reading, waiting, token)) {
      if (lease.kind === "granted") granted.push({ item, stale, token, grant: lease.grant });
      else if (stale !== null) results.set(item.id, answer(reading, stale, "stale"));
      else if (lease.kind === "held" || lease.entry === null) held.push({ item, stale });
      else results.set(item.id, answer(reading, lease.entry, poll === 0 ? "hit" : "collapsed"));
    }
    if (granted.length > 0) {
      const finish = held.length > 0 ? atOnce(reading) : reading.afterReply;
      await loadGranted(reading, granted, { results, finish });
    }
    waiting = held;
    if (waiting.length > 0 && (poll === POLLS_MAX || !(await waitForOther(reading, poll)))) {
      for (const { item } of waiting) results.set(item.id, { kind: "waited" });
      return;
    }
  }
}

async function leaseAll(reading: Reading, missing: readonly Missing[], token: string) {
  const requests = missing.map(({ item, stale }) => {
    return { item, mode: stale === null ? ("absent" as const) : ("refresh" as const) };
  });
  const leases = await attemptRead(reading.attempts, () =>
    leaseItems(reading.redis, requests, { token, timeoutMs: halfOfTimeLeft(reading) }),
  );
  return missing.map((one, i) => ({ ...one, lease: leases[i] ?? ({ kind: "held" } as const) }));
}

type Finish = (work: (stores: ReadStores) => Promise<unknown>) => unknown;

/** Does at once what otherwise comes after the reply. When Redis does not do it, other reads wait a little longer. */
function atOnce(reading: Reading): Finish {
  return async (work) => {
    try {
      await work(reading);
    } catch (error) {
      if (!isDown(error)) throw error;
    }
  };
}

interface Ending {
  readonly results: Results;
  readonly finish: Finish;
}

async function loadGranted(
  reading: Reading,
  granted: readonly Granted[],
  { results, finish }: Ending,
): Promise<void> {
  const items = granted.map(({ item }) => item);
  const needed = granted.filter(({ stale }) => stale === null);
  try {
    // Half of the time must be enough when all of them can be served stale.
    const loaded =
      needed.length > 0
        ? await loadAllWithRetries(reading, items)
        : await loadAll(reading, items, halfOfTimeLeft(reading));
    for (const [id, { entry }] of loaded) results.set(id, answer(reading, entry, "miss"));
    await finish((stores) => fillAll(reading, stores, granted, loaded));
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    for (const { id } of answerStale(reading, granted, results)) {
      results.set(id, { kind: "failed" });
    }
    // Where something stale is served, the grant stays, so that no other read tries until it has run out.
    if (needed.length > 0) await finish(({ redis }) => releaseItems(redis, needed));
  }
}

/** Loads items again after the reply, unless other reads are loading them. */
function renewLater(reading: Reading, items: readonly ItemRef[]): void {
  const token = reading.newId();
  reading.afterReply(async (stores) => {
    const timeoutMs = stores.attempts.deadline.remainingMs();
    const requests = items.map((item) => ({ item, mode: "refresh" as const }));
    const leases = await leaseItems(stores.redis, requests, { token, timeoutMs });
    const grants = items.flatMap((item, i) => {
      const lease = leases[i];
      return lease?.kind === "granted" ? [{ item, token, grant: lease.grant }] : [];
    });
    if (grants.length === 0) return;
    const granted = grants.map(({ item }) => item);
    const loaded = await loadAll({ ...reading, postgres: stores.postgres }, granted, timeoutMs);
    await fillAll(reading, stores, grants, loaded);
  });
}

/** Reads from Postgres without the cache. All are one query, so the gate counts them as one. */
async function readDirectly(
  reading: Reading,
  items: readonly ItemRef[],
  results: Results,
): Promise<void> {
  if (items.length === 0) return;
  try {
    const loaded = await throughGate(reading, () => loadAllWithRetries(reading, items));
    for (const { id } of items) {
      const found = loaded?.get(id);
      const result = found && answer(reading, found.entry, "bypass");
      results.set(id, result ?? { kind: "overloaded" });
    }
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    for (const { id } of items) results.set(id, { kind: "failed" });
  }
}
