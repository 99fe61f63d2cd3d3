/**
 * @module
 * Schedules outbox runs (`outbox.ts`). A run starts shortly after a response and covers all recent writes. Nothing runs
 * while there are no requests.
 *
 * A run is scheduled when a write is confirmed, when a write leaves a tombstone, or when a read that queried Postgres
 * finds rows abandoned by other writes. Runs may overlap, because they are idempotent.
 */
import { type PendingInvalidation, processOutbox } from "./outbox.ts";
import type { AfterReply, CacheStores } from "./stores.ts";

/** Delay before a run, during which further writes can join it. */
const BATCH_WINDOW_MS = 20;

/**
 * After this time another run can be scheduled, in case the platform canceled the request that scheduled the previous
 * run.
 */
const SCHEDULE_TTL_MS = 5_000;

/** Backoff after a failed run, which means that Redis or Postgres is unavailable. */
const BACKOFF_MS = 5_000;

/**
 * Maximum number of confirmed writes per run. Further rows are left for a later run, which invalidates their items
 * again.
 */
const CONFIRMED_WRITES_MAX = 2_000;

/** What the scheduler needs from the request that triggers a run. */
interface RequestContext extends Pick<CacheStores, "attempts"> {
  readonly afterReply: AfterReply;
}

export interface OutboxScheduler {
  /** Schedules a run unless one is already scheduled. `confirmed` is a write whose invalidation Redis has confirmed. */
  schedule(request: RequestContext, instance: string, confirmed?: PendingInvalidation): void;
}

export function createOutboxScheduler(): OutboxScheduler {
  let confirmedWrites: PendingInvalidation[] = [];
  let scheduledUntilMs = 0;

  const schedule: OutboxScheduler["schedule"] = (request, instance, confirmed) => {
    const { clock } = request.attempts;
    if (confirmed !== undefined && confirmedWrites.length < CONFIRMED_WRITES_MAX)
      confirmedWrites.push(confirmed);
    if (clock() < scheduledUntilMs) return;
    scheduledUntilMs = clock() + SCHEDULE_TTL_MS;
    request.afterReply(async (stores) => {
      await stores.attempts.sleep(BATCH_WINDOW_MS);
      const batch = confirmedWrites;
      confirmedWrites = [];
      scheduledUntilMs = 0;
      try {
        for (const abandoned of await processOutbox(stores, instance, batch))
          schedule(request, instance, abandoned);
      } catch (error) {
        scheduledUntilMs = clock() + BACKOFF_MS;
        throw error;
      }
    });
  };
  return { schedule };
}
