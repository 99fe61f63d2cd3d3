/**
 * @module
 * Schedules the draining of the outbox (`outbox.ts`): shortly after a response, for all recent writes together. Nothing runs
 * while there are no requests.
 *
 * There are three reasons to drain it: a write was confirmed, a write has left a tombstone, or a read that queried
 * Postgres has seen rows that other writes have left. Two runs may overlap, because everything they do is idempotent.
 */
import { type Pending, settle } from "./outbox.ts";
import type { AfterReply, CacheStores } from "./stores.ts";

/** How long further writes can join. */
const GATHER_MS = 20;

/** A run whose request was cut off by the platform never happens; after this long another one is planned. */
const PLAN_KEPT_MS = 5_000;

/** After a failure the isolate waits this long: Redis or Postgres does not answer. */
const PAUSE_MS = 5_000;

/** Beyond this, rows stay for a later run, which invalidates their items once more. */
const CONFIRMED_MAX = 2_000;

/** What a settler needs of the request after which it runs. */
interface Host extends Pick<CacheStores, "attempts"> {
  readonly afterReply: AfterReply;
}

export interface Settler {
  /** Plans a run unless one is planned. `confirmed` is a write whose invalidation Redis has confirmed. */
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
