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

import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { warnOfFailure } from "../http/log.ts";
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
  const { afterReply, outboxScheduler = createOutboxScheduler() } = context;
  const result = await applyWrite(context, change);
  if (result.kind === "mismatch") return result;
  const { item } = change;
  const { version } = result;
  const scheduleOutboxRun = () =>
    outboxScheduler.schedule(
      context,
      item.instance,
      version === null ? undefined : { item, version },
    );
  if (result.kind === "refused") {
    // A rejected write to a missing item leaves a tombstone, which must be cleaned up.
    if (version === null && !change.isProbe) scheduleOutboxRun();
    return result;
  }
  if (invalidation === "async") {
    afterReply((stores) => invalidate(stores, item).then(scheduleOutboxRun));
    return { ...result, invalidation: "pending" };
  }
  try {
    await invalidate(context, item);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure(
      "cache-aside: a write is stored, but its invalidation is pending",
      error,
      item.tenant,
    );
    afterReply((stores) => retryInvalidation(stores, item).then(scheduleOutboxRun));
    return { kind: "invalidation_pending", version };
  }
  scheduleOutboxRun();
  return { ...result, invalidation: "confirmed" };
}

async function applyWrite(
  { postgres, attempts, afterReply }: WriteContext,
  change: ItemWrite,
): Promise<Exclude<ItemWriteResult, { readonly kind: "expired" }>> {
  try {
    const { reply } = await attemptWrite("postgres", attempts, ({ timeoutMs, expiresAtMs }) => {
      // A database that scales to zero takes about half a second to wake.
      const halfRemainingMs = Math.floor(attempts.deadline.remainingMs() / 2);
      const send = change.isProbe ? probeWrite : writeOrPurge;
      return send(postgres, change, {
        timeoutMs: Math.max(timeoutMs, halfRemainingMs),
        expiresAtMs,
      });
    });
    // This result is reliable even after a lost response, because Postgres recognizes an applied copy by its operation
    // ID.
    return reply;
  } catch (error) {
    if (error instanceof UpstreamError && error.outcome === "unknown") {
      afterReply((stores) => invalidate(stores, change.item));
    }
    throw error;
  }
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

function invalidate({ redis, attempts }: Pick<CacheStores, "redis" | "attempts">, item: ItemRef) {
  return attemptRead(attempts, (timeoutMs) => invalidateItems(redis, [item], timeoutMs));
}

const INVALIDATION_RETRY_MS = 1_000;

/** Retries the invalidation once, after a pause. If that fails too, the outbox row remains. */
async function retryInvalidation(stores: WriteStores, item: ItemRef): Promise<void> {
  await stores.attempts.sleep(INVALIDATION_RETRY_MS);
  await invalidate(stores, item);
}
