import { type PendingInvalidation, processOutbox, type SettleOptions } from "../outbox.ts";

const DRAIN_ROUNDS_MAX = 250;

/** Minimum time before the deadline that is needed to start another round. */
const DRAIN_ROUND_MS = 2_000;

/** Calls `processOutbox` until no abandoned rows remain or the deadline is near. Returns the number of invalidated items. */
export async function drainOutbox(
  stores: Parameters<typeof processOutbox>[0],
  instance: string,
  options?: SettleOptions,
): Promise<number> {
  let invalidatedCount = 0;
  let confirmed: readonly PendingInvalidation[] = [];
  for (let round = 0; round < DRAIN_ROUNDS_MAX; round += 1) {
    if (stores.attempts.deadline.remainingMs() < DRAIN_ROUND_MS) break;
    confirmed = await processOutbox(stores, instance, confirmed, options);
    invalidatedCount += confirmed.length;
    if (confirmed.length === 0) break;
  }
  return invalidatedCount;
}
