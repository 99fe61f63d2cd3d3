/**
 * @module
 * Limits how much background work one alarm does. Cloudflare terminates an invocation after 30 s of CPU time, and its
 * clock is frozen while a Durable Object computes or reads its own rows. The work is therefore limited by a step count,
 * and the time limit only bounds calls to R2.
 */
import type { Clock, Sleep } from "../../../shared/kernel/time.ts";
import type { LsmStore } from "../lsm-store.ts";

/** Maximum number of steps per alarm. Each compaction step writes at most one table. */
const STEPS_MAX = 16;
const ALARM_BUDGET_MS = 10_000;

/** Flushes and compacts. If `store.prepareWork()` is true afterwards, the caller sets the next alarm. */
export async function workForOneAlarm(
  store: LsmStore,
  { clock, sleep }: { readonly clock: Clock; readonly sleep: Sleep },
): Promise<void> {
  const deadlineMs = clock() + ALARM_BUDGET_MS;
  for (
    let steps = 1;
    (await store.work()) && steps < STEPS_MAX && clock() <= deadlineMs;
    steps += 1
  ) {
    await sleep(0);
  }
  await store.removeOrphans();
}
