/**
 * @module
 * Schedules outbox runs (`outbox.ts`). A run starts shortly after a response and covers all recent writes. Nothing runs
 * while there are no requests.
 *
 * A run is scheduled when a write is confirmed, when a write leaves a tombstone, or when a read that queried Postgres
 * finds rows abandoned by other writes. Runs may overlap, because they are idempotent.
 */
import { type Pending, settle } from "./outbox.ts";
import type { AfterReply, CacheStores } from "./stores.ts";

/** Delay before a run, during which further writes can join it. */
const GATHER_MS = 20;

/**
 * After this time another run can be scheduled, in case the platform canceled the request that scheduled the previous
 * run.
 */
const PLAN_KEPT_MS = 5_000;

/** Backoff after a failed run, which means that Redis or Postgres is unavailable. */
const PAUSE_MS = 5_000;

/**
 * Maximum number of confirmed writes per run. Further rows are left for a later run, which invalidates their items
 * again.
 */
const CONFIRMED_MAX = 2_000;

/** What the scheduler needs from the request that triggers a run. */
interface Host extends Pick<CacheStores, "attempts"> {
  readonly afterReply: AfterReply;
}

export interface Settler {
  /** Schedules a run unless one is already scheduled. `confirmed` is a write whose invalidation Redis has confirmed. */
  plan(host: Host, instance: string, confirmed?: Pending): void;
}

export function createOutboxScheduler(): Settler {
  let waiting: Pending[] = [];
  let plannedUntilMs = 0;

  const plan: Settler["plan"] = (host, instance, confirmed) => {
    const { clock } = host.attempts;
    if (confirmed !== undefined && waiting.length < CONFIRMED_MAX) waiting.push(confirmed);
    if (clock() < plannedUntilMs) return;
    plannedUntilMs = clock() + PLAN_KEPT_MS;
    host.afterReply(async (stores) => {
      await stores.attempts.sleep(GATHER_MS);
      const taken = waiting;
      waiting = [];
      plannedUntilMs = 0;
      try {
        for (const other of await settle(stores, instance, taken)) plan(host, instance, other);
      } catch (error) {
        plannedUntilMs = clock() + PAUSE_MS;
        throw error;
      }
    });
  };
  return { plan };
}
