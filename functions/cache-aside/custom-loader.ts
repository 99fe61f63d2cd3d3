/**
 * @module
 * Caches values that callers load themselves, for example from their own tables. These values are stored only in Redis.
 *
 * Invariants:
 * 1. A value is stored only with a grant that its caller obtained before the load began. An invalidation deletes the
 *    value and all grants (`redis/cache.ts`), so a value loaded before an invalidation never reaches a call that
 *    starts after it. Callers that were already waiting for the load may still receive it.
 * 2. While the holder of a grant renews its lease, no other caller gets a grant, unless the id is invalidated.
 * 3. A value expires `ttlMs` after its grant, and calls that start later never receive it. Callers that were already
 *    waiting for a slow load do receive it, because otherwise each of them would repeat the load. The entry stays in
 *    Redis a little longer for these callers. Such an entry has a nonzero `loadMs`, and its `freshUntilMs` must be
 *    checked for expiry.
 * 4. The only exception to 3 is a call with `staleWhileRevalidateMs`. A value that is stored with that option stays in
 *    Redis for that much longer, also with a nonzero `loadMs`. Its refresh is an ordinary load, so 1 and 2 apply.
 * 5. A refresh gets a grant only while the entry that its read saw is still there. It may have been queued for seconds,
 *    and its loader may return the result of a query that began before an invalidation.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { CacheEntry } from "./entry.ts";
import { expectHit, lookUp } from "./lookup.ts";
import { POLLS_MAX, type ReadContext, waitForLoader } from "./read.ts";
import {
  acquireLoaderLease,
  dropEntry,
  fillItem,
  type Grant,
  type LoaderLeaseRequest,
  releaseItem,
} from "./redis/cache.ts";
import type { ItemRef } from "./redis/keys.ts";

/** Placeholder version for loaded values, which have none. A null version would mark the entry as a missing item. */
const PLACEHOLDER_VERSION = "0";

/**
 * A refresh's cursor is this plus the entry's `loadedAtMs`, which puts it between the cursors of waiting callers: times
 * in milliseconds, and grants in microseconds. Clients return it unchanged, so invariant 5 does not depend on them.
 */
const REFRESH_CURSOR_BASE = 10 ** 14;

function parseCursor(cursor: number): Pick<LoaderLeaseRequest, "mode" | "cursor"> {
  return cursor >= REFRESH_CURSOR_BASE && cursor < 2 * REFRESH_CURSOR_BASE
    ? { mode: "replace", cursor: cursor - REFRESH_CURSOR_BASE }
    : { mode: "absent", cursor };
}

/**
 * Maximum time until every waiting client has polled again after a value is stored. Between polls, a client pauses for
 * a fifth of the time that it has already waited.
 */
const maxPollDelayMs = (loadMs: number) => Math.ceil(loadMs / 4) + 2_000;

export type LoadedResult =
  /** The JSON text exactly as its loader sent it, and its remaining TTL. */
  | { readonly kind: "value"; readonly text: string; readonly ttlMs: number }
  /** An expired value that this caller accepts. A poll with `cursor` competes for the grant to refresh it. */
  | { readonly kind: "stale"; readonly text: string; readonly cursor: number }
  /** This caller must load the value. */
  | { readonly kind: "granted"; readonly grant: Grant }
  /** Nothing is cached, and this caller may not store anything, or only came to refresh the value. */
  | { readonly kind: "none" }
  /** Another caller is loading the value. Pass `cursor` to the next poll. */
  | { readonly kind: "loading"; readonly cursor: number; readonly loadId?: string | undefined };

type LoaderContext = Pick<
  ReadContext,
  "redis" | "attempts" | "random" | "newId" | "count" | "clock" | "expectedHits" | "shareTimers"
>;

export interface LoadedPoll {
  readonly mayStore: boolean;
  /** Identifies the caller across its polls. */
  readonly token: string;
  /**
   * The cursor from the previous poll. The first poll returns the `loadedAtMs` of the expired entry that it saw, or 0.
   * Once there is no such entry, later polls return the grant that the caller waits for.
   */
  readonly cursor?: number | undefined;
  /** How long after its expiry the first poll accepts a value. Needs `mayStore`, or nobody might refresh the value. */
  readonly staleWhileRevalidateMs: number;
}

/**
 * Returns the cached value, or grants one of the competing callers the right to load it. Never waits, and usually takes
 * one request (`lookup.ts`).
 */
export async function pollLoaded(
  context: LoaderContext,
  item: ItemRef,
  { mayStore, token, cursor, staleWhileRevalidateMs }: LoadedPoll,
): Promise<LoadedResult> {
  const { redis, attempts, count } = context;
  const lease = (at: number, timeoutMs: number) =>
    acquireLoaderLease(redis, item, { token, ...parseCursor(at), timeoutMs });
  const firstLookup =
    cursor === undefined
      ? await attemptRead(attempts, (timeoutMs) =>
          lookUp(context, item, { lease: mayStore ? () => lease(0, timeoutMs) : null, timeoutMs }),
        )
      : undefined;
  const cached = firstLookup?.kind === "entry" ? firstLookup.entry : null;
  const nowMs = attempts.clock();
  if (cached !== null && (cached.loadMs === 0 || cached.freshUntilMs > nowMs)) {
    count("hits");
    return toValueResult(cached, nowMs);
  }
  if (!mayStore) return { kind: "none" };
  if (cached !== null && cached.freshUntilMs + staleWhileRevalidateMs > nowMs) {
    count("stale");
    return { kind: "stale", text: cached.value, cursor: REFRESH_CURSOR_BASE + cached.loadedAtMs };
  }
  const pollCursor = cursor ?? cached?.loadedAtMs ?? 0;
  const leaseResult =
    firstLookup?.kind === "granted" || firstLookup?.kind === "held"
      ? firstLookup
      : await attemptRead(attempts, (timeoutMs) => lease(pollCursor, timeoutMs));
  if (leaseResult.kind === "none") return leaseResult;
  if (leaseResult.kind === "granted") {
    count("misses");
    return { kind: "granted", grant: { token, grant: leaseResult.grant } };
  }
  if (leaseResult.kind === "handoff") {
    count("coalesced");
    // Without a TTL, the client makes no local copy.
    return { kind: "value", text: leaseResult.entry.value, ttlMs: 0 };
  }
  if (leaseResult.kind === "held") {
    const nextCursor = cursor === undefined ? pollCursor : Number(leaseResult.cursor);
    return { kind: "loading", cursor: nextCursor, loadId: leaseResult.loadId };
  }
  if (leaseResult.entry !== null) {
    count("coalesced");
    expectHit(context, item, leaseResult.entry);
    return toValueResult(leaseResult.entry, attempts.clock());
  }
  await attemptRead(attempts, (timeoutMs) => dropEntry(redis, item, timeoutMs));
  return { kind: "loading", cursor: pollCursor };
}

function toValueResult(
  { value, loadedAtMs, freshUntilMs }: CacheEntry,
  nowMs: number,
): LoadedResult {
  const ttlMs = Math.max(0, freshUntilMs - Math.max(nowMs, loadedAtMs));
  return { kind: "value", text: value, ttlMs };
}

/** Polls until the request's deadline, for callers that do not poll themselves. */
export async function waitForLoaded(
  context: LoaderContext,
  item: ItemRef,
  read: Omit<LoadedPoll, "token" | "cursor">,
): Promise<LoadedResult> {
  const token = context.newId();
  let result = await pollLoaded(context, item, { ...read, token });
  for (let poll = 0; result.kind === "loading" && poll < POLLS_MAX; poll += 1) {
    if (!(await waitForLoader(context, poll))) break;
    result = await pollLoaded(context, item, { ...read, token, cursor: result.cursor });
  }
  return result;
}

export interface LoadedValue {
  readonly grant: Grant;
  readonly text: string;
  /** TTL of the value, measured from the time of the grant. A TTL of 0 stores nothing and lets the next caller load. */
  readonly ttlMs: number;
  /** How long the load took. */
  readonly loadMs: number;
  /** How long the value is retained after its TTL, for callers that accept a stale value. */
  readonly staleWhileRevalidateMs: number;
}

/** Stores a value. Returns false if the id was invalidated since the load began, or another caller has stored a value. */
export async function storeLoaded(
  context: Omit<LoaderContext, "random" | "newId">,
  item: ItemRef,
  { grant, text, ttlMs, loadMs, staleWhileRevalidateMs }: LoadedValue,
): Promise<boolean> {
  const { redis, attempts, count } = context;
  if (ttlMs === 0) {
    await attemptRead(attempts, () => releaseItem(redis, item, grant));
    return false;
  }
  const loadedAtMs = Math.floor(Number(grant.grant) / 1_000);
  // After a slow load, the entry is retained beyond its TTL so that waiting callers still receive it. This is
  // unnecessary if more than half of the TTL is left, because they all poll again before the value expires.
  const awaitedMs = 2 * loadMs > ttlMs ? loadMs + maxPollDelayMs(loadMs) : 0;
  const usableMs = ttlMs + staleWhileRevalidateMs;
  const retentionMs = Math.max(usableMs, awaitedMs);
  const entry = {
    version: PLACEHOLDER_VERSION,
    value: text,
    loadedAtMs,
    // A value that is already too old for every caller must count as expired on a Worker whose clock is behind, too.
    freshUntilMs: loadMs < usableMs ? loadedAtMs + ttlMs : 0,
    loadMs: retentionMs > ttlMs ? Math.max(1, loadMs) : 0,
  };
  const isStored = await attemptRead(attempts, () =>
    fillItem(redis, item, { ...grant, entry, retentionMs }),
  );
  if (!isStored) return false;
  count("fills");
  expectHit(context, item, entry);
  return true;
}
