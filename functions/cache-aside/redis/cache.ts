/**
 * @module
 * The cache in Redis. Each function sends one request.
 *
 * A read requests a lease before it loads an item. Redis returns a grant: a number that the read must present to store
 * ("fill") the loaded value. The scripts maintain these invariants:
 * 1. An invalidation deletes the entry and all grants, so a value loaded before an invalidation is never cached after
 *    it. Because Redis issues the grants, a late duplicate of a lease request cannot restore an old grant.
 * 2. For `LEASE_MS` after a grant, no other read gets a grant. Concurrent reads of a missing item therefore cause only
 *    one query, and each invalidation causes at most one more.
 * 3. A waiting read gets the result of the load that it waits for, or of a later load, even if the item has been
 *    invalidated since. Without this handoff, frequent invalidations would make each load serve only its own caller.
 * 4. A handoff is never too old for the read that gets it. That read saw the grant while it was valid, so the load began
 *    after every invalidation that preceded the read. Redis lists the awaited grants in the order in which it saw them
 *    valid, so "later" does not depend on a clock.
 */

import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import type { RedisCallOptions, RedisPort, RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { type CacheEntry, decodeEntry, encodeEntry } from "../entry.ts";
import fillSource from "./fill.lua";
import invalidateSource from "./invalidate.lua";
import { allKeys, dataKey, type ItemRef, type LoadKeys, leaseKey, loadKeys } from "./keys.ts";
import leaseSource from "./lease.lua";
import releaseSource from "./release.lua";
import renewSource from "./renew.lua";

/**
 * How long other reads wait for the holder of a grant. Longer than most loads, and shorter than most callers'
 * deadlines.
 */
export const LEASE_MS = 1_500;

/** How long a grant is valid. Custom loaders may take minutes (`custom-loader.ts`). */
export const GRANT_TTL_MS = 300_000;

/**
 * Builds call options with a fixed timeout. The Redis client normally extends timeouts when latency to Redis is high,
 * but a read needs the rest of its time for Postgres.
 */
export function fixedTimeout(timeoutMs: number): RedisCallOptions {
  return { timeoutMs, timeoutMaxMs: timeoutMs };
}

/** `unusable`: the key holds something other than an entry in the current format. */
export type CacheReadResult = CacheEntry | "none" | "unusable";

export async function getEntry(
  redis: RedisPort,
  item: ItemRef,
  options: RedisCallOptions,
): Promise<CacheReadResult> {
  return decodeCached(await redis.command(["GET", dataKey(item)], options));
}

export function decodeCached(reply: RedisReply): CacheReadResult {
  if (reply === null) return "none";
  return (typeof reply === "string" ? decodeEntry(reply) : null) ?? "unusable";
}

/** Deletes an unusable entry. Grants stay valid. */
export async function dropEntry(redis: RedisPort, item: ItemRef, timeoutMs: number): Promise<void> {
  await redis.command(["DEL", dataKey(item)], { timeoutMs });
}

export type LeaseResult =
  /** Nothing is cached, and the caller has not asked to load a missing entry. */
  | { readonly kind: "none" }
  | { readonly kind: "entry"; readonly entry: CacheEntry | null }
  | { readonly kind: "granted"; readonly grant: string }
  /** The entry may have been invalidated. It is for this read only, and must not be cached anywhere. */
  | { readonly kind: "handoff"; readonly entry: CacheEntry }
  /** `loadId` identifies the load that is replacing an expired entry. */
  | { readonly kind: "held"; readonly cursor: string; readonly loadId?: string };

export interface LeaseRequest {
  /** Identifies the read. A retry with the same token gets the same grant. */
  readonly token: string;
  /** `absent`: load only if nothing is cached. `refresh`: load to replace the cached entry. */
  readonly mode: "absent" | "refresh";
  /** From the previous `held` result of the same read. */
  readonly cursor?: string | undefined;
  readonly timeoutMs: number;
}

/** Requests the right to load the item. Safe to retry. */
export function leaseItem(
  redis: RedisPort,
  item: ItemRef,
  request: LeaseRequest,
): Promise<LeaseResult> {
  return runLease(redis, loadKeys(item), leaseArguments(request), fixedTimeout(request.timeoutMs));
}

type LeaseArguments = [
  token: string,
  waitMs: number,
  retentionMs: number,
  mode: string,
  waitMsMax: number,
  cursor: string,
];

export function leaseArguments({
  token,
  mode,
  cursor = "none",
}: Omit<LeaseRequest, "timeoutMs">): LeaseArguments {
  return [token, LEASE_MS, GRANT_TTL_MS, mode, LEASE_MS, cursor];
}

const runLease = defineScript<LoadKeys, LeaseArguments, LeaseResult>(leaseSource, decodeLease);

export function decodeLease(reply: RedisReply): LeaseResult {
  const [kind, detail, holder] = list(reply);
  switch (text(kind)) {
    case "none":
      return { kind: "none" };
    case "entry":
      return { kind: "entry", entry: decodeEntry(text(detail)) };
    case "granted":
      return { kind: "granted", grant: text(detail) };
    case "handoff": {
      const entry = decodeEntry(text(detail));
      if (entry === null) throw new MalformedReply();
      return { kind: "handoff", entry };
    }
    case "held":
      return { kind: "held", cursor: text(detail), ...(holder ? { loadId: text(holder) } : {}) };
    default:
      throw new MalformedReply();
  }
}

/** The right of one read to load an item and store it in the cache. */
export interface Grant {
  readonly token: string;
  readonly grant: string;
}

/** Releases a grant, so that the next read does not have to wait. Safe to retry. */
export async function releaseItem(
  redis: RedisPort,
  item: ItemRef,
  { token, grant }: Grant,
): Promise<void> {
  await runRelease(evenIfFull(redis), [leaseKey(item)], [token, grant]);
}

const runRelease = defineScript<[lease: string], [token: string, grant: string], number>(
  releaseSource,
  integer,
);

export interface Fill extends Grant {
  readonly entry: CacheEntry;
  /** TTL of the entry in Redis, measured from the grant. */
  readonly retentionMs: number;
}

/** Stores a loaded item in the cache. Returns false if the grant is no longer valid. Safe to retry. */
export async function fillItem(redis: RedisPort, item: ItemRef, fill: Fill): Promise<boolean> {
  return (await runFill(redis, loadKeys(item), fillArguments(fill))) === 1;
}

type FillArguments = [
  token: string,
  grant: string,
  entry: string,
  endMs: number,
  retentionMs: number,
];

export function fillArguments({ token, grant, entry, retentionMs }: Fill): FillArguments {
  const grantedAtMs = Math.floor(Number(grant) / 1_000);
  return [token, grant, encodeEntry(entry), grantedAtMs + retentionMs, GRANT_TTL_MS];
}

const runFill = defineScript<LoadKeys, FillArguments, number>(fillSource, integer);

/** Deletes all entries and grants for the ids of these items. Safe to retry. */
export async function invalidateItems(
  redis: RedisPort,
  items: readonly ItemRef[],
  timeoutMs?: number,
): Promise<void> {
  const keys = items.flatMap(allKeys);
  await redis.command(["DEL", ...keys], timeoutMs === undefined ? {} : { timeoutMs });
}

/** Like `invalidateItems`, but returns the number of ids that were cached or being loaded. */
export async function invalidateAndCount(
  redis: RedisPort,
  items: readonly ItemRef[],
  timeoutMs: number,
): Promise<number> {
  const keys = items.flatMap(allKeys);
  if (items.length !== 1) return await runInvalidate(evenIfFull(redis), keys, [], { timeoutMs });
  // One id needs no script, which would cost a second command.
  return Math.min(1, integer(await redis.command(["DEL", ...keys], { timeoutMs })));
}

const runInvalidate = defineScript<string[], [], number>(invalidateSource, integer);

// The lease on a value that a caller loads. Unlike the lease on an item, its holder can renew it.

/** How long other callers wait for a loader that sends no heartbeat. */
export const LOADER_LEASE_MS = 3_000;
/** The longest lease that a heartbeat can request. */
export const LOADER_LEASE_MS_MAX = 30_000;

export interface LoaderLeaseRequest {
  /** Identifies the caller. A retry with the same token gets the same grant. */
  readonly token: string;
  /**
   * The grant that the caller waits for, or the `loadedAtMs` of an entry that it found expired, and that therefore
   * counts as missing. 0 if there is neither.
   */
  readonly cursor: number;
  /** `replace` grants nothing once the expired entry is gone. */
  readonly mode: "absent" | "replace";
  readonly timeoutMs: number;
}

/** Returns the entry, a grant to load it, or `held` if another caller is loading it. Safe to retry. */
export function acquireLoaderLease(
  redis: RedisPort,
  item: ItemRef,
  { token, cursor, mode, timeoutMs }: LoaderLeaseRequest,
): Promise<LeaseResult> {
  return runLease(
    redis,
    loadKeys(item),
    [token, LOADER_LEASE_MS, GRANT_TTL_MS, mode, LOADER_LEASE_MS_MAX, String(cursor)],
    { timeoutMs },
  );
}

export interface Renewal extends Grant {
  /** How long other callers wait, starting now. */
  readonly leaseMs: number;
  readonly timeoutMs: number;
}

/** Returns false if the grant is no longer valid. Safe to retry. */
export async function renewLoaderLease(
  redis: RedisPort,
  item: ItemRef,
  { token, grant, leaseMs, timeoutMs }: Renewal,
): Promise<boolean> {
  const extraMs = leaseMs - LOADER_LEASE_MS;
  return (await runRenew(redis, [leaseKey(item)], [token, grant, extraMs], { timeoutMs })) === 1;
}

const runRenew = defineScript<
  [lease: string],
  [token: string, grant: string, extraMs: number],
  number
>(renewSource, integer);
