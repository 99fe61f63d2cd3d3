type Storage = Pick<DurableObjectStorage, "getAlarm" | "setAlarm">;

/** An alarm can stay set and never fire. One that is later than this counts as lost. */
const LATE_MS_MAX = 60_000;

export function isAlarmLost(setForMs: number, nowMs: number): boolean {
  return setForMs < nowMs - LATE_MS_MAX;
}

/**
 * Sets the alarm to `atMs`, but at least a millisecond ahead. Every object sets its alarm through this function.
 *
 * On Cloudflare, a handler usually starts with `Date.now()` at exactly its alarm's time, and an alarm that it sets for
 * that time never fires (https://github.com/cloudflare/workerd/issues/6866).
 */
export function setAlarm(storage: Pick<Storage, "setAlarm">, atMs: number): Promise<void> {
  // biome-ignore lint/nursery/noJsRestrictedProperties: this is the one call that the rule allows
  return storage.setAlarm(earliestAlarmMs(atMs));
}

/** Sets the alarm to `atMs`, unless it is already set to fire earlier. A lost alarm is set to now. */
export async function wakeBy(storage: Storage, atMs: number): Promise<void> {
  const setForMs = await storage.getAlarm();
  const nowMs = Date.now();
  if (setForMs !== null && isAlarmLost(setForMs, nowMs)) await setAlarm(storage, nowMs);
  else if (setForMs === null || setForMs > earliestAlarmMs(atMs)) await setAlarm(storage, atMs);
}

function earliestAlarmMs(atMs: number): number {
  return Math.max(atMs, Date.now() + 1);
}
