/**
 * @module
 * Writes an item to Postgres, removes its old value from the cache, and then responds.
 *
 * Invariants:
 * 1. A 2xx is returned only after Redis has confirmed that the old value is removed and that no read in progress can
 *    cache a value it loaded earlier. Only `async` responds sooner.
 * 2. A write takes effect at most once, no matter how often or how late its copies arrive (`edge_kv_items_write_v5`).
 * 3. The invalidation of an applied write stays in the outbox until Redis has confirmed it. If this request cannot
 *    complete it, a later request does (`outbox-scheduler.ts`).
 * 4. A delete invalidates the cache even if the item does not exist, because the invalidation of an earlier delete may
 *    have failed.
 */

import {
  type Attempts,
  attemptRead,
  attemptWrite,
  type WriteAttempt,
} from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { warnOfFailure } from "../runtime/log.ts";
import { createOutboxScheduler, type OutboxScheduler } from "./outbox-scheduler.ts";
import {
  DISK_FULL,
  type ItemWrite,
  type ItemWriteResult,
  probeWrite,
  purgeItem,
  writeItem,
} from "./postgres/items.ts";
import { invalidateItems } from "./redis/cache.ts";
import type { ItemRef } from "./redis/keys.ts";
import type { AfterReply, CacheStores } from "./stores.ts";

export interface WriteContext extends WriteStores {
  readonly afterReply: AfterReply;
  /** Shared by all requests of an isolate, so that one outbox run covers many writes. */
  readonly outboxScheduler?: OutboxScheduler;
}

type WriteStores = Pick<CacheStores, "redis" | "postgres" | "attempts">;

/** `strict` waits for Redis before responding. `async` does not, so later reads can return the old value. */
export type Invalidation = "strict" | "async";

type AppliedWrite = Extract<ItemWriteResult, { readonly kind: "written" | "deleted" }>;

export type WriteOutcome =
  | (AppliedWrite & {
      /** `confirmed`: no read returns an older value from now on. `pending`: the caller did not want to wait. */
      readonly invalidation: "confirmed" | "pending";
    })
  /** Applied, but Redis did not confirm the removal of the old value, so reads can still return it. */
  | { readonly kind: "invalidation_pending"; readonly version: string | null }
  | Exclude<ItemWriteResult, AppliedWrite | { readonly kind: "expired" }>;

/**
 * Takes one round trip to Postgres and one to Redis before responding. Afterwards, one more Postgres round trip is
 * shared by all recent writes.
 */
export async function write(
  context: WriteContext,
  change: ItemWrite,
  invalidation: Invalidation,
): Promise<WriteOutcome> {
  const result = await applyWrite(context, change);
  if (result.kind === "mismatch") return result;
  const { item } = change;
  const { version } = result;
  const changes = [{ item, version }];
  if (result.kind === "refused") {
    // A rejected write to a missing item leaves a tombstone, which must be cleaned up.
    if (version === null && !change.isProbe) scheduleOutboxRun(context, changes);
    return result;
  }
  if (invalidation === "async") {
    context.afterReply((stores) =>
      invalidate(stores, [item]).then(() => scheduleOutboxRun(context, changes)),
    );
    return { ...result, invalidation: "pending" };
  }
  return (await confirmInvalidation(context, changes))
    ? { ...result, invalidation: "confirmed" }
    : { kind: "invalidation_pending", version };
}

interface Change {
  readonly item: ItemRef;
  /** Null if the item did not exist, and still does not. */
  readonly version: string | null;
}

/** Removes the old values from the cache. Returns false if Redis has not confirmed that, and keeps trying. */
export async function confirmInvalidation(
  context: WriteContext,
  changes: readonly Change[],
): Promise<boolean> {
  const items = changes.map(({ item }) => item);
  if (items[0] === undefined) return true;
  try {
    await invalidate(context, items);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure(
      "cache-aside: a write is stored, but its invalidation is pending",
      error,
      items[0].tenant,
    );
    context.afterReply((stores) =>
      retryInvalidation(stores, items).then(() => scheduleOutboxRun(context, changes)),
    );
    return false;
  }
  scheduleOutboxRun(context, changes);
  return true;
}

function scheduleOutboxRun(context: WriteContext, changes: readonly Change[]): void {
  const { outboxScheduler = createOutboxScheduler() } = context;
  for (const { item, version } of changes) {
    const confirmed = version === null ? undefined : { item, version };
    outboxScheduler.schedule(context, item.instance, confirmed);
  }
}

async function applyWrite(
  { postgres, attempts, afterReply }: WriteContext,
  change: ItemWrite,
): Promise<Exclude<ItemWriteResult, { readonly kind: "expired" }>> {
  try {
    const send = change.isProbe ? probeWrite : writeOrPurge;
    const { reply } = await attemptWrite("postgres", attempts, (attempt) =>
      send(postgres, change, withTimeToWake(attempts, attempt)),
    );
    // This result is reliable even after a lost response, because Postgres recognizes an applied copy by its operation
    // ID.
    return reply;
  } catch (error) {
    if (error instanceof UpstreamError && error.outcome === "unknown") {
      afterReply((stores) => invalidate(stores, [change.item]));
    }
    throw error;
  }
}

/** Extends an attempt's timeout, because a database that scales to zero takes about half a second to wake. */
export function withTimeToWake({ deadline }: Attempts, attempt: WriteAttempt): WriteAttempt {
  const halfRemainingMs = Math.floor(deadline.remainingMs() / 2);
  return { ...attempt, timeoutMs: Math.max(attempt.timeoutMs, halfRemainingMs) };
}

/** Sends one attempt. An unconditional delete succeeds even on a full database. */
const writeOrPurge: typeof writeItem = async (postgres, change, attempt) => {
  try {
    return await writeItem(postgres, change, attempt);
  } catch (error) {
    const isFull = error instanceof UpstreamError && error.storeCode === DISK_FULL;
    if (!isFull || change.value !== null || change.condition.kind !== "none") throw error;
    const purged = await purgeItem(postgres, change.item, attempt);
    if (purged === null) throw error;
    return purged;
  }
};

export function invalidate(
  { redis, attempts }: Pick<CacheStores, "redis" | "attempts">,
  items: readonly ItemRef[],
) {
  return attemptRead(attempts, (timeoutMs) => invalidateItems(redis, items, timeoutMs));
}

const INVALIDATION_RETRY_MS = 1_000;

/** Retries the invalidation once, after a pause. If that fails too, the outbox rows remain. */
async function retryInvalidation(stores: WriteStores, items: readonly ItemRef[]): Promise<void> {
  await stores.attempts.sleep(INVALIDATION_RETRY_MS);
  await invalidate(stores, items);
}
