/**
 * @module
 * Limits how much background work one alarm does. Cloudflare terminates an invocation after 30 s of CPU, and its clock
 * stands still while an object computes or reads its own rows. So the steps are counted, and the time only bounds calls
 * to R2.
 */
import type { Clock, Sleep } from "../../../shared/kernel/time.ts";
import type { LsmStore } from "../lsm-store.ts";

/** A compaction step writes one table at most. */
const STEPS_MAX = 16;
const ALARM_MS = 10_000;

/** Flushes and compacts. If `store.hasWork` afterwards, the caller sets the next alarm. */
export async function workForOneAlarm(
  store: LsmStore,
  { clock, sleep }: { readonly clock: Clock; readonly sleep: Sleep },
): Promise<void> {
  const untilMs = clock() + ALARM_MS;
  for (let steps = 1; (await store.work()) && steps < STEPS_MAX && clock() <= untilMs; steps += 1) {
    await sleep(0);
  }
  await store.removeOrphans();
}
